import { defineStore, table } from "@octopii/store";
import { startCluster } from "@octopii/test-helpers/simulated-store-cluster";
import { expect, it } from "vitest";
import { coordination, coordinationStore, createCoordinator } from "../src/index.ts";
import { connectCoordinator } from "./connect-coordinator.ts";

async function start() {
  const cluster = await startCluster(coordinationStore);
  return { ...cluster, ...connectCoordinator(cluster.world, "a") };
}

it("tracks revisions and versions beside an application's tables", async () => {
  const app = defineStore({
    name: "app",
    include: [coordination()],
    tables: { counts: table<number>() },
    commands: { count: ({ db }) => db.counts.set("n", 1) },
  });
  const { run, leader } = await startCluster(app);
  const { kv } = createCoordinator(leader());
  const created = await run(kv.put("a", "text"));
  await run(leader().commands.count());
  const modified = await run(kv.put("a", Uint8Array.of(1)));
  expect(modified).toBeGreaterThan(created);
  const entry = await run(kv.get("a"));
  expect(entry).toMatchObject({ createRevision: created, modRevision: modified, version: 2 });
  expect([...(entry?.value ?? [])]).toEqual([1]);
  expect([await run(kv.delete("a")), await run(kv.delete("a"))]).toEqual([true, false]);
  const again = await run(kv.put("a", ""));
  expect(await run(kv.get("a"))).toMatchObject({ value: "", createRevision: again, version: 1 });
});

it("pages and deletes ranges", async () => {
  const { run, kv } = await start();
  await run(Promise.all(["a", "b/1", "b/2", "b/3", "c"].map((key) => kv.put(key, key))));
  const range = { prefix: "b/", limit: 2, reverse: true };
  const first = await run(kv.page(range));
  const second = await run(kv.page({ ...range, cursor: first.cursor }));
  expect([...first.entries, ...second.entries].map((e) => e.key)).toEqual(["b/3", "b/2", "b/1"]);
  expect(await run(kv.deleteRange(range))).toEqual({ deleted: 2, more: true });
  expect(await run(kv.deleteRange(range))).toEqual({ deleted: 1, more: false });
  expect((await run(kv.range())).entries.map((e) => e.key)).toEqual(["a", "c"]);
});

it("reads and deletes a range of several pages, up to its limit", async () => {
  const { run, kv } = await start();
  // About 60 of these values fit in one deletion.
  const value = "v".repeat(2_000);
  const keys = ["a", "c", ...Array.from({ length: 250 }, (_, n) => `b/${n}`)];
  await run(Promise.all(keys.map((key) => kv.put(key, value))));
  const prefix = "b/";
  expect((await run(kv.page({ prefix }))).entries).toHaveLength(100);
  expect((await run(kv.range({ prefix }))).entries).toHaveLength(250);
  await expect(run(kv.range({ prefix, lt: "100" }))).rejects.toThrow("Repeat the prefix");
  expect(await run(kv.deleteRange({ prefix, limit: 90 }))).toEqual({ deleted: 90, more: true });

  const deleteOnce = () => run(kv.deleteRange({ prefix }, { idempotencyKey: "k".repeat(256) }));
  expect(await deleteOnce()).toEqual({ deleted: 160, more: false });
  await run(kv.put("b/later", value));
  expect(await deleteOnce()).toEqual({ deleted: 160, more: false });
  expect((await run(kv.range())).entries.map(({ key }) => key)).toEqual(["a", "b/later", "c"]);
});

it("lets one compare-and-swap win, and rolls back a transaction with an unknown lease", async () => {
  const { run, kv } = await start();
  const create = (value: string) =>
    kv.transaction({
      compare: [{ key: "k", version: 0 }],
      success: [{ put: "k", value }],
      failure: [{ get: "k" }],
    });
  const [won, lost] = await run(Promise.all([create("x"), create("y")]));
  expect([won.succeeded, lost.succeeded]).toEqual([true, false]);
  expect(lost.results).toMatchObject([{ value: "x", modRevision: won.revision }]);
  expect(lost.revision).toBe(won.revision);
  const compare = [{ key: "k", operator: "<", value: Buffer.from("y") }] as const;
  const success = [{ delete: "k" }, { put: "l", value: "", lease: 999 }];
  await expect(run(kv.transaction({ compare, success }))).rejects.toMatchObject({
    code: "LEASE_NOT_FOUND",
  });
  expect(await run(kv.get("k"))).toBeDefined();
});

it("rejects invalid input", async () => {
  const { run, kv } = await start();
  for (const call of [
    () => kv.put("", "v"),
    () => kv.put("k", 1 as never),
    () => kv.deleteRange({ prefix: undefined as never }),
    () => kv.transaction({ compare: [{ key: "k", version: undefined }] }),
    () => kv.transaction({ success: [{ set: "k" } as never] }),
  ])
    await expect(run<unknown>(call())).rejects.toMatchObject({
      code: "OCTOPII_INVALID_INPUT",
    });
});

it("deletes the keys of an expired lease and reports that to a watch", async () => {
  const { run, world, kv, grantLease } = await start();
  const kept = await run(grantLease({ ttlMs: 900 }));
  const lease = await run(grantLease({ ttlMs: 900, keepAlive: false }));
  await run(kv.put("w/moved", "", { lease: lease.id }));
  await run(kv.put("w/moved", "", { lease: kept.id }));
  const afterRevision = await run(kv.put("w/gone", "", { lease: lease.id }));
  await world.runFor(3_000);
  expect((await run(kv.range())).entries.map((e) => e.key)).toEqual(["w/moved"]);
  expect([kept.signal.aborted, lease.signal.aborted]).toEqual([false, true]);
  const events = kv.watch({ prefix: "w/", afterRevision })[Symbol.asyncIterator]();
  expect((await run(events.next())).value).toMatchObject({ key: "w/gone", entry: undefined });
});

it("revokes a lease whose keys do not fit in one transaction", async () => {
  const { run, kv, grantLease } = await start();
  const lease = await run(grantLease());
  const keys = Array.from({ length: 250 }, (_, index) => `${index}`.padEnd(960, "k"));
  await run(Promise.all(keys.map((key) => kv.put(key, "", { lease: lease.id }))));
  await run(lease.revoke());
  expect((await run(kv.range())).entries).toEqual([]);
});

it("does not count the time without a leader against a lease", async () => {
  const { run, world, grantLease, kv, powerCycle, leader } = await start();
  const lease = await run(grantLease({ ttlMs: 2_000, keepAlive: false }));
  await run(kv.put("k", "", { lease: lease.id }));
  await powerCycle([1, 2, 3], 10_000);
  await world.runFor(1_800);
  expect(await run(leader().queries.kvGet("k"))).toBeDefined();
  await world.runFor(400);
  expect(await run(leader().queries.kvGet("k"))).toBeUndefined();
});
