import {
  createStoreNode,
  defineStore,
  type StoreNode,
  type StoreNodeOptions,
  table,
} from "@octopii/store";
import { createSimulation, type World } from "@octopii/testing";
import { prepareWalrus } from "@octopii/walrus";
import type { Registry } from "prom-client";
import { onTestFinished } from "vitest";
import { collectMetrics, type MetricsCollector, type ObservedNode } from "../../src/index.js";

const definition = defineStore({
  name: "test",
  tables: { rows: table<number>() },
  commands: {
    put: ({ db }, key: string) => void db.rows.set(key, 1),
    doom: ({ schedule }) => void schedule({ key: "k", afterMs: 1 }, "refuse", undefined),
    refuse: ({ reject }) => {
      throw reject("NO");
    },
  },
  queries: { get: ({ db }, key: string) => db.rows.get(key) },
});

export type TestNode = StoreNode<typeof definition>;

/** Three store nodes in a simulated world. */
export interface TestCluster {
  readonly world: World;
  readonly nodes: readonly TestNode[];
  readonly leader: TestNode;
  readonly follower: TestNode;
  run<T>(promise: Promise<T>): Promise<T>;
}

export async function startCluster(
  beforeStart?: (node: TestNode) => void,
  more: Partial<StoreNodeOptions> = {},
): Promise<TestCluster> {
  await prepareWalrus();
  const world = createSimulation({ seed: 1, transport: { idleTimeoutMs: 1_000 } });
  const members = [1, 2, 3].map((id) => ({ id, address: `n${id}:7000` }));
  const nodes = members.map(({ id }) => {
    const identity = { name: `n${id}`, cluster: "test", nodeId: id };
    const { clock, scheduler, random, fileSystem, transport } = world.process(`n${id}`, {
      identity,
    });
    const options = { id, cluster: "test", directory: "/data", members, tickMs: 20, ...more };
    return createStoreNode(definition, options, {
      clock,
      scheduler,
      random,
      fileSystem,
      transport,
    });
  });
  for (const node of nodes) beforeStart?.(node);
  const run = <T>(promise: Promise<T>): Promise<T> => world.runUntilSettled(promise);
  await run(Promise.all(nodes.map((node) => node.start())));
  await world.runUntil(() => nodes.some((node) => node.isExecuting));
  const leader = nodes.find((node) => node.isExecuting) as TestNode;
  return { world, nodes, run, leader, follower: nodes.find((node) => node !== leader) as TestNode };
}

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
