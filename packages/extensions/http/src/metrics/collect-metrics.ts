import { checkArgument, checkOptions, withMethods } from "@octopii/common";
import { register } from "prom-client";
import { Exporter, type MetricsRegistry } from "./exporter.ts";
import type { ObservedNode } from "./node-series.ts";

/** Options of {@link collectMetrics}. */
export interface CollectMetricsOptions {
  /** Receives the metrics. Default: prom-client's global `register`. */
  readonly registry?: MetricsRegistry | undefined;
}

/** The result of {@link collectMetrics}. */
export interface MetricsCollector {
  /** Removes the node's series. Until then, a closed node is exported as not running. */
  close(): void;
  [Symbol.dispose](): void;
}

const exporters = new WeakMap<object, Exporter>();
const aNode = withMethods("a node of @octopii/core or @octopii/store", "instrument");
const aRegistry = withMethods("a prom-client registry", "registerMetric", "removeSingleMetric");

/**
 * Exports a node's metrics to a prom-client registry, before or after the node's start. Every
 * series of the node has the labels `cluster` and `node`, so several nodes can share a registry. A
 * node replaces an earlier one with the same labels.
 */
export function collectMetrics(
  node: ObservedNode,
  options: CollectMetricsOptions = {},
): MetricsCollector {
  checkArgument("collectMetrics()", "node", node, aNode);
  checkOptions("collectMetrics()", options, { registry: aRegistry });
  const { registry = register } = options;
  const exporter = exporters.getOrInsertComputed(registry, () => new Exporter(registry));
  const { cluster, id } = ("cluster" in node ? node.cluster : node).status();
  let remove: (() => void) | null = exporter.add(node, { cluster, node: String(id) });
  const close = (): void => {
    remove?.();
    remove = null;
  };
  return { close, [Symbol.dispose]: close };
}
