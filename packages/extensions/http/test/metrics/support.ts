import type { Registry } from "prom-client";
import { onTestFinished } from "vitest";
import { collectMetrics, type MetricsCollector } from "../../src/index.ts";
import type { ObservedNode } from "../../src/metrics/node-series.ts";

/** Collects a node's metrics until the test ends. */
export function collect(node: ObservedNode, registry: Registry): MetricsCollector {
  const collector = collectMetrics(node, { registry });
  onTestFinished(() => collector.close());
  return collector;
}

/** Returns the values of the series `octopii_NAME` that have `labels`. */
export async function read(
  registry: Registry,
  name: string,
  labels: Readonly<Record<string, string | number>> = {},
): Promise<number[]> {
  const wanted = Object.entries(labels).map(([label, value]) => `${label}="${value}"`);
  return (await registry.metrics())
    .split("\n")
    .filter((line) => line.split(/[{ ]/)[0] === `octopii_${name}`)
    .filter((line) => wanted.every((label) => line.includes(label)))
    .map((line) => Number(line.split(" ").at(-1)));
}
