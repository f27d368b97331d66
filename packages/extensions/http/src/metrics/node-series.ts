import type { Instrumentation, MetricSample, Node } from "@octopii/core";
import type { Counter, Gauge, Histogram, MetricLabels, Metrics } from "@octopii/interfaces";
import type { Histogram as PromHistogram } from "prom-client";

/** A node of `@octopii/core`, or a node of `@octopii/store`, which has one as `cluster`. */
export type ObservedNode = Node | (Pick<Node, "instrument"> & { readonly cluster: Node });

/**
 * A counter or gauge. prom-client hashes the labels on every update, so it is updated at scrapes.
 */
class Cell implements Counter, Gauge {
  readonly name: string;
  readonly labels: MetricLabels;
  value = 0;

  constructor(name: string, labels: MetricLabels) {
    this.name = name;
    this.labels = labels;
  }

  add(amount: number): void {
    this.value += amount;
  }

  set(value: number): void {
    this.value = value;
  }
}

/** The series of one node in one registry. */
export class NodeSeries implements Metrics {
  readonly node: ObservedNode;
  /** The calls of `collectMetrics` that have not been closed. */
  users = 0;
  readonly #labels: MetricLabels;
  readonly #getHistogram: (name: string) => PromHistogram;
  readonly #cells = new Map<string, Cell>();
  readonly #histograms = new Set<PromHistogram>();
  readonly #instrumentation: Instrumentation;

  constructor(
    node: ObservedNode,
    labels: MetricLabels,
    getHistogram: (name: string) => PromHistogram,
  ) {
    this.node = node;
    this.#labels = labels;
    this.#getHistogram = getHistogram;
    this.#instrumentation = node.instrument(this);
  }

  counter(name: string, labels: MetricLabels = {}): Counter {
    return this.#getCell(name, labels);
  }

  gauge(name: string, labels: MetricLabels = {}): Gauge {
    return this.#getCell(name, labels);
  }

  /** A node's histograms have no labels of their own. */
  histogram(name: string): Histogram {
    const histogram = this.#getHistogram(name);
    histogram.zero(this.#labels);
    this.#histograms.add(histogram);
    return { record: (value) => histogram.observe(this.#labels, value) };
  }

  /** Returns every counter and gauge, with all its labels. */
  sample(): MetricSample[] {
    const samples = this.#instrumentation.sample();
    for (const { name, value, labels } of this.#cells.values()) samples.push([name, value, labels]);
    return samples.map(([name, value, labels]) => [name, value, { ...this.#labels, ...labels }]);
  }

  close(): void {
    this.#instrumentation.close();
    for (const histogram of this.#histograms) histogram.remove(this.#labels);
  }

  #getCell(name: string, labels: MetricLabels): Cell {
    const key = JSON.stringify([name, labels]);
    return this.#cells.getOrInsertComputed(key, () => new Cell(name, labels));
  }
}
