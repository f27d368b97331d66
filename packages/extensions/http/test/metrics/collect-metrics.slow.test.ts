import { defineStore, type StoreNodeOptions, table } from "@octopii/store";
import { members } from "@octopii/test-helpers/simulated-cluster";
import { createCluster } from "@octopii/test-helpers/simulated-store-cluster";
import { Counter, Registry, register } from "prom-client";
import { expect, onTestFinished, test, vi } from "vitest";
import { collectMetrics } from "../../src/index.ts";
import { descriptions } from "../../src/metrics/descriptions.ts";
import { collect, read } from "./support.ts";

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

/** Starts a cluster. A `registry` collects its metrics from before the start of the nodes. */
async function start(options: Partial<StoreNodeOptions> = {}, registry?: Registry) {
  const cluster = createCluster(definition, { options });
  const nodes = members.map(({ id }) => cluster.create(id));
  if (registry) for (const node of nodes) collect(node, registry);
  await cluster.run(Promise.all(nodes.map((node) => node.start())));
  return { ...cluster, leader: await cluster.elect(), follower: cluster.follower() };
}

test("counts the commands, entries and fsyncs after it is attached to a running node", async () => {
  const { leader, follower, run } = await start();
  await run(leader.commands.put("before"));
  const registry = new Registry();
  collect(leader, registry);
  const { commitIndex } = leader.cluster.status();
  await run(Promise.all(["a", "b", "c"].map((key) => follower.commands.put(key))));
  await run(leader.commands.refuse().catch(() => undefined));
  await run(leader.queries.get("a"));

  // The totals of handlers start with the node. Their results are ok, rejected and error.
  expect(await read(registry, "commands_total", { name: "put" })).toEqual([4, 0, 0]);
  expect(await read(registry, "commands_total", { name: "refuse" })).toEqual([0, 1, 0]);
  expect(await read(registry, "commands_total", { result: "rejected" })).toEqual([0, 0, 1]);
  expect(await read(registry, "queries_total", { name: "get", result: "ok" })).toEqual([1]);
  const duration = "handler_duration_seconds";
  expect(await registry.metrics()).toContain(`# TYPE octopii_${duration} histogram`);
  expect(await read(registry, `${duration}_bucket`, { name: "put" })).toEqual(Array(8).fill(4));
  for (const le of ["0.00005", "+Inf"])
    expect(await read(registry, `${duration}_bucket`, { le })).toEqual([4, 1, 1]);
  expect(await read(registry, `${duration}_count`, { kind: "command" })).toEqual([4, 1]);
  expect(await read(registry, `${duration}_sum`, { kind: "query" })).toEqual([0]);
  expect(await read(registry, "store_batch_duration_seconds_count")).toEqual([2]);
  expect(await read(registry, "raft_commit_index")).toEqual([commitIndex + 2]);
  expect(await read(registry, "raft_entries_committed_total")).toEqual([2]);
  expect(await read(registry, "raft_commit_latency_seconds_count")).toEqual([2]);
  for (const name of ["raft_commit_latency", "wal_fsync_duration"]) {
    const [seconds] = await read(registry, `${name}_seconds_sum`);
    expect(seconds, name).toBeGreaterThan(0);
    expect(seconds, name).toBeLessThan(0.1);
  }
  for (const name of ["wal_size_bytes", "rpc_requests_total", "store_revision"])
    expect((await read(registry, name))[0], name).toBeGreaterThan(0);
});

test("measures snapshots", async () => {
  const { leader, run, world } = await start();
  const registry = new Registry();
  collect(leader.cluster, registry);
  await run(leader.cluster.snapshot());
  await world.runUntil(() => leader.cluster.status().snapshotIndex > 0);
  expect(await read(registry, "snapshot_write_duration_seconds_count")).toEqual([1]);
  expect((await read(registry, "snapshot_written_bytes_total"))[0]).toBeGreaterThan(0);
  expect(await read(registry, "raft_snapshots_total", { phase: "available" })).toEqual([1]);
  expect(await read(registry, "store_revision")).toEqual([]);
});

test("reports disk use, and the last backup only if one is configured", async () => {
  const backup = "/backups";
  const { leader, world } = await start({ backup });
  const registry = new Registry();
  collect(leader, registry);
  await world.runUntil(() => leader.cluster.status().lastBackupAt !== null);
  await world.runFor(2_000);
  const { lastBackupAt, disk } = leader.cluster.status();
  const name = "backup_last_success_timestamp_seconds";
  expect(await read(registry, name)).toEqual([Number(lastBackupAt) / 1000]);
  expect(await read(registry, "disk_used_bytes")).toEqual([disk?.directoryBytes]);

  const withoutBackup = new Registry();
  collect((await start()).leader, withoutBackup);
  expect(await read(withoutBackup, name)).toEqual([]);
});

test("reports an alarm and the quota", async () => {
  const { leader, run, world } = await start({ maxDataBytes: 2 ** 20 });
  const registry = new Registry();
  collect(leader, registry);
  expect(await read(registry, "alarm_active", { type: "quotaExceeded" })).toEqual([0]);
  const keys = Array.from({ length: 4_000 }, (_, index) => String(index).padEnd(400, "x"));
  await run(Promise.allSettled(keys.map((key) => leader.commands.put(key))));
  await world.runFor(3_000);
  expect(await read(registry, "alarm_active", { type: "quotaExceeded" })).toEqual([1]);
  expect(await read(registry, "alarm_active", { type: "diskLow" })).toEqual([0]);
  expect(await read(registry, "data_quota_bytes")).toEqual([2 ** 20]);
});

test("counts dead letters", async () => {
  const { leader, run, world } = await start({ timers: { maxAttempts: 1 } });
  const registry = new Registry();
  collect(leader, registry);
  expect(await read(registry, "store_dead_letters")).toEqual([0]);
  await run(leader.commands.doom());
  await world.runFor(2_000);
  expect(await read(registry, "store_dead_letters")).toEqual([1]);
});

test("shares the application's registry among nodes that have not started yet", async () => {
  const registry = new Registry();
  new Counter({ name: "orders_total", help: "Orders.", registers: [registry] }).inc();
  const { leader, run } = await start({}, registry);
  await run(leader.commands.put("a"));
  const node = leader.cluster.id;
  expect(await read(registry, "node_has_leader", { cluster: "test" })).toEqual([1, 1, 1]);
  expect(await read(registry, "raft_role", { role: "leader", node })).toEqual([1]);
  expect(await read(registry, "raft_elections_won_total", { node })).toEqual([1]);
  const timed = await read(registry, "raft_commit_latency_seconds_count");
  expect(timed.filter((count) => count > 0)).toHaveLength(1);
  expect(await registry.metrics()).toContain("orders_total 1");
});

test("reports a lost peer, and drops its series when it is removed", async () => {
  const { leader, follower, run, world } = await start();
  const registry = new Registry();
  collect(leader, registry);
  collect(follower, registry);
  const peer = follower.cluster.id;
  const labels = { node: leader.cluster.id, peer };
  expect(await read(registry, "peer_connected", labels)).toEqual([1]);
  await run(follower.close());
  await run(leader.commands.put("a"));
  await world.runFor(2_000);
  expect(await read(registry, "peer_connected", labels)).toEqual([0]);
  expect((await read(registry, "peer_lag_entries", labels))[0]).toBeGreaterThan(0);
  expect(await read(registry, "node_running", { node: peer })).toEqual([0]);
  await run(leader.cluster.remove(peer));
  expect(await registry.metrics()).not.toContain(`peer="${peer}"`);
});

test("does not report a closed node as the leader", async () => {
  const { leader, nodes, run } = await start();
  const registry = new Registry();
  collect(leader, registry);
  await run(Promise.all(nodes.map((node) => node.close())));
  expect(await read(registry, "raft_role", { role: "leader" })).toEqual([0]);
  expect(await read(registry, "node_has_leader")).toEqual([0]);
});

test("keeps a node's series until its last collector is closed", async () => {
  const { leader, follower } = await start();
  const registry = new Registry();
  const [first, second, other] = [leader, leader, follower].map((node) => collect(node, registry));
  first?.close();
  first?.close();
  expect(await read(registry, "node_running")).toEqual([1, 1]);
  second?.close();
  expect(await registry.metrics()).not.toContain(`node="${leader.cluster.id}"`);
  other?.close();
  expect(registry.getMetricsAsArray()).toEqual([]);
});

test("registers each counter once in an OpenMetrics registry that was scraped", async () => {
  const { leader, follower } = await start();
  const registry = new Registry();
  registry.setContentType(Registry.OPENMETRICS_CONTENT_TYPE as never);
  const first = collect(leader, registry);
  await registry.metrics();
  const second = collect(follower, registry);
  expect((await registry.metrics()).match(/^octopii_wal_records_total/gm)).toHaveLength(2);
  for (const collector of [first, second]) collector.close();
  expect(registry.getMetricsAsArray()).toEqual([]);
});

test("replaces an earlier node with the same ID", async () => {
  const registry = new Registry();
  const old = await start();
  const collectors = old.nodes.map((node) => collect(node, registry));
  await old.run(Promise.all(old.nodes.map((node) => node.close())));
  await start({}, registry);
  for (const collector of collectors) collector.close();
  expect(await read(registry, "node_running")).toEqual([1, 1, 1]);
  expect(await read(registry, "wal_fsync_duration_seconds_count")).toHaveLength(3);
});

test("describes every metric of a node, and records per batch", async () => {
  const { leader, run } = await start();
  const names: string[] = [];
  const update = vi.fn();
  const create = (name: string) => {
    names.push(name);
    return { add: update, set: update, record: update };
  };
  const instrumentation = leader.instrument({ counter: create, gauge: create, histogram: create });
  names.push(...instrumentation.sample().map(([name]) => name));
  expect(Object.keys(descriptions)).toEqual(expect.arrayContaining(names));

  update.mockClear();
  const keys = Array.from({ length: 1_000 }, (_, index) => `key-${index}`);
  await run(Promise.all(keys.map((key) => leader.commands.put(key))));
  expect(update.mock.calls.length).toBeLessThan(100);
  instrumentation.close();
  update.mockClear();
  await run(leader.commands.put("a"));
  expect(update).not.toHaveBeenCalled();
});

test("records a blocked event loop, in the global registry by default", async () => {
  const { leader } = await start();
  const collector = collectMetrics(leader);
  onTestFinished(() => collector.close());
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 200);
  const readDelay = async () => (await read(register, "event_loop_delay_seconds_sum"))[0] ?? 0;
  await expect.poll(readDelay, { timeout: 20_000 }).toBeGreaterThan(0.14);
});

test("rejects invalid arguments", async () => {
  const { leader } = await start();
  expect(() => collectMetrics({} as never)).toThrow(/node must be a node of @octopii/);
  expect(() => collectMetrics(leader, { registry: {} as never })).toThrow(/prom-client registry/);
  expect(() => collectMetrics(leader, { register } as never)).toThrow(/register/);
});
