// Simulated handlers take no time, so these migrations block real processes. With
// OCTOPII_TEST_LONG, all sizes and faults run, and the bound on the pause needs an idle machine.
import type { ChildProcess } from "node:child_process";
import { once } from "node:events";
import { createInterface } from "node:readline";
import type { Readable } from "node:stream";
import { setTimeout as sleep } from "node:timers/promises";
import { createRealCluster } from "@octopii/test-helpers/real-cluster";
import { expect, it, onTestFinished, vi } from "vitest";
import { connect } from "../../../src/index.ts";
import { defineBank } from "./bank.ts";

const isLong = Boolean(process.env.OCTOPII_TEST_LONG);
const patient = { timeoutMs: 60_000 };
const timeout = 400_000;
const waitUntil = (condition: () => unknown) =>
  vi.waitUntil(condition, { timeout: 100_000, interval: 100 });

/** Starts version 1 with `rows` accounts, and a client of that version that keeps writing. */
async function startBank(size: number, rows = 1_000) {
  const cluster = await createRealCluster({ size });
  const { addresses, members } = cluster;
  const client = await connect({ addresses, credentials: await cluster.issueClient() });
  const bank = defineBank(1).client(client);
  const children = new Map<number, ChildProcess>();
  const realRuns: { id: number; startedAt: number; durationMs?: number }[] = [];
  const readStatus = (id: number) => client.status(addresses[id - 1] as string).catch(() => null);
  const isReady = async (id: number) => {
    const status = await readStatus(id);
    return status !== null && !status.cannotUseState;
  };
  const findAlarm = async (id: number) =>
    (await readStatus(id))?.alarms.find(({ type }) => type === "deployStuck")?.message;

  async function restart(id: number, settings: object, signal: NodeJS.Signals = "SIGTERM") {
    const old = children.get(id);
    if (old?.kill(signal)) await once(old, "exit");
    const child = await cluster.fork(
      new URL("bank-node.ts", import.meta.url),
      id,
      { transport: "auto", ...settings },
      {
        stdio: ["ignore", "pipe", process.env.SHOW_NODE_LOGS ? "inherit" : "ignore", "ipc"],
      },
    );
    children.set(id, child);
    createInterface(child.stdout as Readable).on("line", (line) => {
      const last = realRuns.at(-1);
      if (line === "real") realRuns.push({ id, startedAt: performance.now() });
      else if (last?.id === id) last.durationMs ??= Number(line);
    });
  }
  async function deploy(ids: number[], settings: object) {
    for (const id of ids) {
      await restart(id, settings);
      await waitUntil(() => isReady(id));
    }
  }

  const ids = members.map(({ id }) => id);
  await Promise.all(ids.map((id) => deploy([id], { version: 1 })));
  const opened = Array.from({ length: rows }, (_, id) => id);
  for (let at = 0; at < rows; at += 1_000) await bank.open(opened.slice(at, at + 1_000), patient);
  const writtenAt = [performance.now()];
  const failures: { id: number; outcome: string }[] = [];
  let isWriting = true;
  onTestFinished(() => {
    isWriting = false;
    return client.close();
  });
  void (async () => {
    for (let id = rows; isWriting; id++) {
      const [call] = await Promise.allSettled([bank.open([id]), sleep(50)]);
      if (call.status === "rejected") {
        failures.push({ id, outcome: call.reason.outcome });
        continue;
      }
      opened.push(id);
      writtenAt.push(performance.now());
    }
  })();

  /** Waits until `version` serves writes, and checks how often each one was applied. */
  async function expectServing(version: number) {
    await waitUntil(async () => (await bank.getVersion().catch(() => null)) === version);
    const { length } = opened;
    await waitUntil(() => opened.length > length + 5);
    expect(await bank.findWrong([...opened], patient)).toEqual([]);
    for (const { id, outcome } of failures)
      expect(outcome === "failed" ? [0] : [0, 1]).toContain(await bank.countOpenings(id, patient));
  }
  /** Upgrades nodes 1 and 2 of three, and returns the one that has begun the real migration. */
  async function beginMigration(settings: object): Promise<number> {
    await deploy([1], settings);
    await restart(2, settings);
    await waitUntil(() => realRuns.length > 0);
    return realRuns[0]?.id as number;
  }
  return {
    ids,
    realRuns,
    writtenAt,
    restart,
    deploy,
    isReady,
    findAlarm,
    expectServing,
    beginMigration,
  };
}

const sizes = isLong
  ? [1, 3, 5].flatMap((size) => [
      { size, rows: 100_000, blockMs: 0 },
      { size, rows: 1_000, blockMs: 15_000 },
    ])
  : [{ size: 3, rows: 1_000, blockMs: 4_000 }];

it.each(sizes)(
  "migrates $rows rows and blocks $blockMs ms once on $size nodes",
  { timeout },
  async ({ size, rows, blockMs }) => {
    const { ids, deploy, expectServing, realRuns, writtenAt } = await startBank(size, rows);
    await deploy(ids, { version: 2, blockMs });
    await expectServing(2);
    expect(realRuns).toHaveLength(1);
    if (!isLong) return;
    const { startedAt, durationMs = 0 } = realRuns[0] as (typeof realRuns)[0];
    const next = writtenAt.findIndex((at) => at > startedAt + durationMs / 2);
    // A single node also serves nothing during its restart, which does not count.
    const pausedAt = size === 1 ? startedAt : (writtenAt[next - 1] as number);
    const pauseMs = Math.round((writtenAt[next] as number) - pausedAt);
    console.log(`${size} nodes, ${rows} rows: ran ${durationMs} ms, paused ${pauseMs} ms`);
    expect(pauseMs).toBeLessThan(2 * durationMs + 2_000);
  },
);

const slow = { version: 2, blockMs: 3_000 };

it("drops the result if a single node is stopped during the migration", { timeout }, async () => {
  const bank = await startBank(1);
  await bank.restart(1, slow);
  await waitUntil(() => bank.realRuns.length > 0);
  await bank.deploy([1], { version: 1 });
  await bank.expectServing(1);
});

if (isLong) {
  it("migrates again after the migrating node has crashed", { timeout }, async () => {
    const bank = await startBank(3);
    await bank.restart(await bank.beginMigration(slow), slow, "SIGKILL");
    await bank.expectServing(2);
  });

  it.each(["leader", "follower"])(
    "serves version 1 after a rollback of the %s",
    { timeout },
    async (role) => {
      const bank = await startBank(3);
      const leader = await bank.beginMigration(slow);
      await bank.deploy(role === "leader" ? [leader, 3 - leader] : [3 - leader, leader], {
        version: 1,
      });
      await bank.expectServing(1);
    },
  );

  it.each([
    ["throw", 'See "Migration failed"'],
    ["hang", "did not finish within 12000 ms"],
  ])(
    "reports a %s in the real run, and accepts a correction",
    { timeout },
    async (fault, cause) => {
      const bank = await startBank(3);
      const leader = await bank.beginMigration({ ...slow, fault, requestTimeoutMs: 2_000 });
      expect(await waitUntil(() => bank.findAlarm(leader))).toContain(cause);
      await bank.expectServing(1);
      await bank.deploy([leader, 3 - leader, 3], { version: 2 });
      await bank.expectServing(2);
    },
  );

  it.each([
    ["did not finish within 1500 ms", { ...slow, requestTimeoutMs: 500 }],
    ["exceeds maxEntryBytes", { version: 2, maxEntryBytes: 65_536 }],
  ])("stops at the first node if the migration %s", { timeout }, async (cause, settings) => {
    const bank = await startBank(3, 10_000);
    await bank.restart(1, settings);
    expect(await waitUntil(() => bank.findAlarm(1))).toContain(cause);
    expect(await bank.isReady(1)).toBe(false);
    await bank.expectServing(1);
  });
}
