// Simulated handlers take no time, so these commands block and crash real processes. With
// OCTOPII_TEST_LONG, all cases run, and the bounds on elections and waits need an idle machine.
import type { ChildProcess } from "node:child_process";
import { once } from "node:events";
import { setTimeout as sleep } from "node:timers/promises";
import { createRealCluster } from "@octopii/test-helpers/real-cluster";
import { expect, it, onTestFinished, vi } from "vitest";
import { connect, isCoreError } from "../../../src/index.ts";
import { defineLedger } from "./ledger.ts";

const isLong = Boolean(process.env.OCTOPII_TEST_LONG);
const patient = { timeoutMs: 100_000 };
const timeout = 300_000;
const handlerFailed = { code: "OCTOPII_HANDLER_FAILED", outcome: "failed" };
const waitUntil = <Value>(condition: () => Value | Promise<Value>) =>
  vi.waitUntil(condition, { timeout: 100_000, interval: 100 });

/** Starts a cluster, and a second client whose four callers keep writing. */
async function start(size: number) {
  const cluster = await createRealCluster({ size });
  const { addresses } = cluster;
  const target = { addresses, credentials: await cluster.issueClient() };
  const [client, other] = await Promise.all([connect(target), connect(target)]);
  const ledger = defineLedger().client(client);
  const children = new Map<number, ChildProcess>();
  const exits: number[] = [];
  const readStatus = (id: number) => client.status(addresses[id - 1] as string).catch(() => null);
  async function startNode(id: number) {
    const script = new URL("ledger-node.ts", import.meta.url);
    const child = await cluster.fork(script, id, { transport: "auto" });
    children.set(id, child);
    child.once("exit", () => exits.push(id));
    await waitUntil(async () => child.signalCode !== null || (await readStatus(id))?.leaderId);
  }
  async function restart(id: number, signal: NodeJS.Signals) {
    const child = children.get(id) as ChildProcess;
    child.kill(signal);
    await once(child, "exit");
    await startNode(id);
  }
  const ids = cluster.members.map(({ id }) => id);
  const findLeader = () =>
    waitUntil(async () =>
      (await Promise.all(ids.map(readStatus))).find((status) => status?.role === "leader"),
    );
  await Promise.all(ids.map(startNode));
  await ledger.write("first", patient);

  const others = { written: [] as string[], failed: [] as string[], longestMs: 0 };
  let isWriting = true;
  onTestFinished(async () => {
    isWriting = false;
    await Promise.all([client.close(), other.close()]);
  });
  const { write } = defineLedger().client(other);
  async function keepWriting(caller: number) {
    for (let count = 0; isWriting; count++) {
      const key = `${caller}/${count}`;
      const startedAt = performance.now();
      const [call] = await Promise.allSettled([write(key, patient), sleep(20)]);
      others.longestMs = Math.max(others.longestMs, performance.now() - startedAt);
      (call.status === "fulfilled" ? others.written : others.failed).push(key);
    }
  }
  for (const caller of [1, 2, 3, 4]) void keepWriting(caller);

  /** Waits for more writes, and checks how often each one was applied. */
  async function expectServing() {
    const { length } = others.written;
    await waitUntil(() => others.written.length > length + 20);
    expect(new Set(await ledger.count(others.written, patient))).toEqual(new Set([1]));
    expect((await ledger.count(others.failed, patient)).filter(Boolean)).toEqual([]);
  }
  /** Repeats a call with `again` until its outcome is known, and returns its error. */
  async function writeUntilKnown(key: string): Promise<unknown> {
    let again: unknown;
    do again = await ledger.write(key, { again, timeoutMs: 2_000 }).catch((error) => error);
    while (isCoreError(again) && (again.outcome === "unknown" || exits.length === 0));
    return again;
  }
  await expectServing();
  const nodes = { ids, exits, startNode, restart, findLeader };
  return { ...nodes, ledger, others, expectServing, writeUntilKnown };
}

it("loses two of three nodes to a fatal command, until one restarts", { timeout }, async () => {
  const { ledger, exits, startNode, expectServing, writeUntilKnown } = await start(3);
  const failure = writeUntilKnown("crash");
  await waitUntil(() => exits.length === 2);
  await expect(ledger.count([], { timeoutMs: 2_000 })).rejects.toThrow();
  await startNode(exits[0] as number);
  expect(await failure).toMatchObject(handlerFailed);
  await expectServing();
  expect([exits.length, await ledger.count(["crash"], patient)]).toEqual([2, [0]]);
});

it.each(isLong ? [2_500, 5_000] : [2_500])(
  "commits a command of %i ms once",
  { timeout },
  async (durationMs) => {
    const { ledger, others, exits, findLeader, expectServing } = await start(3);
    const { term } = await findLeader();
    await ledger.write(`block ${durationMs}`, isLong ? {} : patient);
    await expectServing();
    expect([exits, await ledger.count([`block ${durationMs}`], patient)]).toEqual([[], [1]]);
    if (!isLong) return;
    const terms = (await findLeader()).term - term;
    console.log(
      `${durationMs} ms: ${terms} terms, others waited ${Math.round(others.longestMs)} ms`,
    );
    expect(terms).toBeLessThanOrEqual(1);
    expect(others.longestMs).toBeLessThan(2 * durationMs + 3_000);
    expect(others.failed).toEqual([]);
  },
);

if (isLong) {
  it.each(["crash", "crash-in-callback"])(
    "keeps five nodes serving: %s",
    { timeout },
    async (key) => {
      const { exits, expectServing, writeUntilKnown } = await start(5);
      expect(await writeUntilKnown(key)).toMatchObject(handlerFailed);
      await expectServing();
      expect(exits).toHaveLength(2);
    },
  );

  it("loses two of five nodes although a supervisor restarts each", { timeout }, async () => {
    const { exits, startNode, expectServing, writeUntilKnown } = await start(5);
    const failure = writeUntilKnown("crash");
    for (const crash of [0, 1]) {
      await waitUntil(() => exits.length > crash);
      await startNode(exits[crash] as number);
    }
    expect(await failure).toMatchObject(handlerFailed);
    await expectServing();
    expect(exits).toHaveLength(2);
  });

  it("fails a command that exceeds the limit, and advises paging", { timeout }, async () => {
    const { ledger, others, exits, findLeader, expectServing } = await start(3);
    const { term } = await findLeader();
    const message = expect.stringMatching(/within 6000 ms.*paging/);
    await expect(ledger.write("block 7000")).rejects.toMatchObject({ ...handlerFailed, message });
    await expectServing();
    expect([exits, others.failed, (await findLeader()).term]).toEqual([[], [], term + 1]);
  });

  it("fails no call in a kill of the leader or a rolling restart", { timeout }, async () => {
    const { ids, others, restart, findLeader, expectServing } = await start(3);
    await restart((await findLeader()).id, "SIGKILL");
    for (const id of ids) await restart(id, "SIGTERM");
    await expectServing();
    expect(others.failed).toEqual([]);
  });
}
