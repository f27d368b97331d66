import type { MetricSample } from "@octopii/core";
import type { MetricLabels } from "@octopii/interfaces";
import { Counter, Gauge, Histogram, type Registry } from "prom-client";
import { buckets, descriptions, sampledHistograms } from "./descriptions.ts";
import { watchEventLoopDelay } from "./io/event-loop-delay.ts";
import type { ObservedNode } from "./node-series.ts";
import { NodeSeries } from "./node-series.ts";

/** A `Registry` of prom-client 14 or 15, in the Prometheus or the OpenMetrics format. */
export type MetricsRegistry = Pick<
  Registry,
  "metrics" | "registerMetric" | "removeSingleMetric"
> & {
  readonly contentType: string;
};

const eventLoopDelay = "octopii_event_loop_delay_seconds";

/** prom-client rejects a label that was not declared. A metric need not use all of them. */
const labelNames =
  "cluster node peer ballot cause kind name obstacle part phase reason result role state step type verdict version".split(
    " ",
  );

/** Registers the metrics in one registry, and fills them from any number of nodes. */
export class Exporter {
  readonly #registry: MetricsRegistry;
  readonly #metrics = new Map<string, Counter | Gauge | Histogram>();
  readonly #nodes = new Map<string, NodeSeries>();
  #stopWatching: (() => void) | null = null;
  /** The samples of the scrape in progress, by name. */
  #scrape: Map<string, MetricSample[]> | null = null;

  constructor(registry: MetricsRegistry) {
    this.#registry = registry;
  }

  /**
   * Replaces another node with the same labels, which is what a restart within a process creates.
   * @returns A function that undoes this call. It must be called at most once.
   */
  add(node: ObservedNode, labels: MetricLabels): () => void {
    this.#register();
    const key = JSON.stringify(labels);
    let series = this.#nodes.get(key);
    if (series?.node !== node) {
      series?.close();
      series = new NodeSeries(node, labels, (name) => this.#getHistogram(name));
      this.#nodes.set(key, series);
    }
    const added = series;
    added.users++;
    this.#scrape = null;
    this.#stopWatching ??= watchEventLoopDelay(this.#getHistogram(eventLoopDelay));
    return () => {
      if (--added.users > 0 || this.#nodes.get(key) !== added) return;
      added.close();
      this.#nodes.delete(key);
      this.#scrape = null;
      if (this.#nodes.size === 0) this.#unregister();
    };
  }

  /** Also registers the metrics again after `registry.clear()`. */
  #register(): void {
    for (const [name, help] of Object.entries(descriptions)) {
      const metric = this.#metrics.getOrInsertComputed(name, () => this.#create(name, help));
      // An OpenMetrics scrape strips `_total` from a counter's name, which is its key.
      this.#registry.registerMetric(Object.assign(metric, { name }));
    }
  }

  #unregister(): void {
    this.#stopWatching?.();
    this.#stopWatching = null;
    for (const name of this.#metrics.keys()) this.#registry.removeSingleMetric(name);
    this.#metrics.clear();
  }

  #create(name: string, help: string): Counter | Gauge | Histogram {
    const options = { name, help, labelNames, registers: [] };
    const bounds = buckets[name];
    if (bounds !== undefined) return new Histogram({ ...options, buckets: [...bounds] });
    if (sampledHistograms.includes(name)) {
      // prom-client's Histogram cannot be set to given counts, so this replaces what it exports.
      const get = async () => {
        const values = (this.#sample().get(name) ?? []).map(([metricName, value, labels]) => ({
          metricName,
          value,
          labels,
        }));
        return { name, help, type: "histogram", aggregator: "sum", values };
      };
      return Object.assign(new Gauge(options), { type: "histogram", get });
    }
    const collect = (): void => {
      metric.reset();
      for (const [, value, labels = {}] of this.#sample().get(name) ?? [])
        metric.inc(labels, value);
    };
    const metric: Counter | Gauge = name.endsWith("_total")
      ? new Counter({ ...options, collect })
      : new Gauge({ ...options, collect });
    return metric;
  }

  #getHistogram(name: string): Histogram {
    const metric = this.#metrics.get(name);
    if (metric instanceof Histogram) return metric;
    throw new RangeError(
      `The histogram ${name} is unknown. Install the same version of all @octopii packages.`,
    );
  }

  /** A registry collects all its metrics synchronously, so they share one sample of each node. */
  #sample(): Map<string, MetricSample[]> {
    if (this.#scrape !== null) return this.#scrape;
    const scrape = new Map<string, MetricSample[]>();
    for (const series of this.#nodes.values())
      for (const sample of series.sample()) {
        const name = sampledHistograms.find((one) => sample[0].startsWith(one)) ?? sample[0];
        scrape.getOrInsert(name, []).push(sample);
      }
    this.#scrape = scrape;
    void Promise.resolve().then(() => {
      this.#scrape = null;
    });
    return scrape;
  }
}
