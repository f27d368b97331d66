import type { Counter, Gauge, Histogram, MetricLabels, Metrics } from "@octopii/interfaces";

/** A `Metrics` implementation that records values for assertions. */
export class RecordedMetrics implements Metrics {
  /**
   * A counter's sum, a gauge's value or a histogram's sample count, keyed by `name{a="1",b="2"}`.
   */
  readonly values: Map<string, number>;
  readonly kinds = new Map<string, string>();

  /**
   * @param values - Pass the map of another instance to simulate a registry that returns existing
   *   instruments.
   */
  constructor(values: Map<string, number> = new Map()) {
    this.values = values;
  }

  counter(name: string, labels: MetricLabels = {}): Counter {
    const key = this.#register("counter", name, labels);
    return {
      add: (amount) => {
        if (!(amount >= 0))
          throw new Error(`counter ${key} was incremented by the invalid amount ${amount}`);
        this.values.set(key, this.get(key) + amount);
      },
    };
  }

  gauge(name: string, labels: MetricLabels = {}): Gauge {
    const key = this.#register("gauge", name, labels);
    return { set: (value) => void this.values.set(key, value) };
  }

  histogram(name: string, labels: MetricLabels = {}): Histogram {
    const key = this.#register("histogram", name, labels);
    return { record: () => void this.values.set(key, this.get(key) + 1) };
  }

  get(key: string): number {
    return this.values.get(key) ?? 0;
  }

  #register(kind: string, name: string, labels: MetricLabels): string {
    const inside = Object.entries(labels).map(([label, value]) => `${label}="${value}"`);
    const key = `${name}{${inside.sort().join(",")}}`;
    if (this.kinds.has(key)) throw new Error(`${key} was registered twice`);
    this.kinds.set(key, kind);
    return key;
  }
}
