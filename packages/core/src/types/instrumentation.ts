import type { MetricLabels } from "@octopii/interfaces";

/** The current value of a gauge, or of a counter if the name ends in `_total`. */
export type MetricSample = readonly [name: string, value: number, labels?: MetricLabels];

/** The result of `Node.instrument`. */
export interface Instrumentation {
  /**
   * Call it before each scrape. Updates the gauges, and returns the metrics that are read instead
   * of recorded. A series that is no longer returned has ended, like that of a removed member.
   */
  sample(): MetricSample[];
  /** Stops recording. */
  close(): void;
}
