import { defineStateMachine, Rejection } from "@octopii/core";
import { defineStore } from "@octopii/store";
import { startCluster } from "@octopii/test-helpers/simulated-cluster";
import { createCluster } from "@octopii/test-helpers/simulated-store-cluster";
import { Registry } from "prom-client";
import { expect, test } from "vitest";
import type { ObservedNode } from "../../src/metrics/node-series.ts";
import { collect, read } from "./support.ts";

function end(_: object, result: string): void {
  if (result === "rejected") throw new Rejection("No.");
  if (result === "error") throw new TypeError("A bug.");
}

const older = { name: "shop", version: 4, release: 70 };
const newer = { name: "shop", version: 5, release: 71, migrations: { 5: { from: {}, rows: {} } } };
const defineShop = (code: typeof older) =>
  defineStateMachine({
    ...code,
    migrations: code === older ? {} : { 5: { from: {}, run: () => undefined } },
    state: {},
    commands: { pay: end },
    queries: { find: end },
  });

async function readVersions(node: ObservedNode): Promise<number[]> {
  const registry = new Registry();
  collect(node, registry);
  const names = ["code_version", "code_release", "state_version"];
  return (await Promise.all(names.map((name) => read(registry, name)))).flat();
}

test("counts each typed call once, by name and result, and no invented name", async () => {
  const shop = defineShop(older);
  const { nodes, leader, follower, run } = await startCluster(shop.create);
  const registry = new Registry();
  for (const node of nodes) collect(node, registry);
  const onLeader = { node: leader().id };
  expect(await read(registry, "commands_total", onLeader)).toEqual([0, 0, 0]);
  const calls = ["ok", "rejected", "rejected", "error", "error", "error"].flatMap((result) => [
    shop.client(follower()).pay(result),
    shop.client(leader()).find(result),
  ]);
  await run(Promise.allSettled(calls));
  const handlers = { commands: { inventedCommand: end }, queries: { inventedQuery: end } };
  const other = defineStateMachine({ ...older, state: {}, ...handlers }).client(leader());
  for (const call of [other.inventedCommand, other.inventedQuery]) {
    await expect(run(call("ok"))).rejects.toMatchObject({ code: "OCTOPII_UNKNOWN_NAME" });
  }

  expect(await read(registry, "commands_total", { ...onLeader, name: "pay" })).toEqual([1, 2, 3]);
  expect(await read(registry, "queries_total", { ...onLeader, name: "find" })).toEqual([1, 2, 3]);
  expect(await read(registry, "handler_duration_seconds_count")).toEqual([6, 6]);
  expect(await registry.metrics()).not.toContain("invented");
});

test("reports the versions of a typed machine throughout a deploy", async () => {
  const { node, restart, world } = await startCluster(defineShop(older).create);
  await world.runUntil(() => node(1).status().stateVersion === 4);
  await restart(3, defineShop(newer).create);
  await world.runFor(2_000);
  expect(await readVersions(node(3))).toEqual([5, 71, 4]);
  await restart(2, defineShop(newer).create);
  await world.runFor(5_000);
  expect(await readVersions(node(1))).toEqual([4, 70, 5]);
});

test("reports the versions of a store throughout a deploy", async () => {
  const { node, start, restart, run, world } = createCluster(defineStore(older));
  await start();
  await world.runUntil(() => node(1).cluster.status().stateVersion === 4);
  await restart(3, defineStore(newer));
  await world.runFor(2_000);
  expect(await readVersions(node(3))).toEqual([5, 71, 4]);
  await restart(2, defineStore(newer));
  await world.runFor(5_000);
  const oldest = node(1);
  expect(await readVersions(oldest)).toEqual([4, 70, 5]);
  await run(oldest.close());
  expect(oldest.cluster.status()).toMatchObject({ version: 4, stateVersion: null });
});
