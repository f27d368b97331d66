/** TRANSFERS_PERCENT lowers the number of concurrent transfers. */

import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { createRealCluster, kill } from "@octopii/test-helpers/real-cluster";
import { expect, it, vi } from "vitest";
import { listBackups } from "../src/index.ts";
import { limitMemory } from "./support/limit-memory.ts";
import { type Call, connectActions } from "./support/process-actions.ts";
import type { Actions, Transfer } from "./support/transfer-process.ts";

const mebibyte = 1024 * 1024;
const percent = Number(process.env.TRANSFERS_PERCENT ?? 100);
const wait = { timeout: 60_000, interval: 50 };
/** Half of the five seconds for which `close()` waits for a running transfer. */
const maxUndelayedMs = 2_500;
/** More than all windows and buffers between a node and a reader hold. */
const large: Transfer = { kind: "put", name: "large", size: 32 * mebibyte };
const pausedRead: Transfer = { ...large, kind: "read", pace: "paused" };
vi.setConfig({ testTimeout: 240_000 });

interface Peer {
  readonly call: Call<Actions>;
  kill(): Promise<void>;
}

const range = (length: number): number[] => Array.from({ length }, (_, at) => at);

async function run({ call }: Peer, transfers: Transfer[]): Promise<void> {
  await call("begin", transfers);
  expect(await call("finish")).toEqual([]);
}

/** Starts `transfers`, and waits until the first chunk of each has passed. */
async function begin({ call }: Peer, transfers: Transfer[]): Promise<void> {
  const before = await call("getProgress");
  await call("begin", transfers);
  await vi.waitUntil(async () => {
    const { begun, failures } = await call("getProgress");
    expect(failures).toEqual([]);
    return begun >= before.begun + transfers.length;
  }, wait);
}

/** Starts three nodes, each in its own process, with default options apart from a backup. */
async function startCluster({ hasBackup = false, maxBytes = Infinity } = {}) {
  const real = await createRealCluster();
  const destination = join(real.root, "backup");
  // With this lag, only `close()` uploads the last write.
  const options = hasBackup ? { backup: { destination, maxLagMs: 600_000 } } : {};
  async function fork(title: string, id: number, changes: object, limit = Infinity): Promise<Peer> {
    const script = new URL("./support/transfer-process.ts", import.meta.url);
    const child = await real.fork(script, id, changes, { stdio: "inherit" });
    if (limit < Infinity) limitMemory(child, limit);
    const call = connectActions<Actions>(child, title);
    await call("start");
    return { call, kill: () => kill(child) };
  }
  const startNode = (id: number) =>
    fork(`Node ${id}`, id, { ...options, transport: undefined }, maxBytes);
  const nodes = await Promise.all([1, 2, 3].map(startNode));
  const client = { addresses: real.addresses, credentials: await real.issueClient() };
  return {
    nodes,
    destination,
    startClient: () => fork("A client", 1, { client }),
    /** Waits until the new process holds its files. Returns how long `close()` took. */
    async restart(at: number): Promise<number> {
      const old = nodes[at] as Peer;
      const closeMs = await old.call("close");
      expect(await old.call("finish"), `the transfers of node ${at + 1}`).toEqual([]);
      await old.kill();
      const node = await startNode(at + 1);
      nodes[at] = node;
      await vi.waitUntil(async () => (await node.call("status")).files?.isComplete, wait);
      return closeMs;
    },
  };
}

it("runs 1,000 downloads and 300 uploads at once, half of them slow or paused, in 512 MB", async () => {
  const maxBytes = 512e6;
  const { nodes, startClient } = await startCluster({ maxBytes });
  const peers = [...nodes, ...(await Promise.all([startClient(), startClient()]))];
  const size = 2 * mebibyte + 1;
  const stored = range(16).map((at): Transfer => ({ kind: "put", name: `stored/${at}`, size }));
  await run(nodes[0] as Peer, stored);
  // A slow transfer would outlast the test, so it runs until it is released.
  const paces = [0, 120_000, 0, "paused"] as const;
  const create = (count: number, describe: (at: number) => Transfer): Transfer[] =>
    range(Math.ceil((count * percent) / 100)).map((at) => ({
      ...describe(at),
      pace: paces[at % paces.length] ?? 0,
    }));
  const uploads = create(300, (at) => ({ kind: "put", name: `new/${at}`, size: mebibyte + at }));
  const downloads = create(1_000, (at) => ({ kind: "read", name: `stored/${at % 16}`, size }));
  const all = [...downloads, ...uploads];
  // The numbers of peers and of paces are coprime, so each peer has every pace.
  const share = (transfers: Transfer[], at: number) =>
    transfers.filter((_, index) => index % peers.length === at % peers.length);

  const before = await Promise.all(peers.map(({ call }) => call("getProgress")));
  await Promise.all(peers.map(({ call }, at) => call("begin", share(all, at))));
  /** Whether all transfers have begun, and the fast ones have ended. */
  async function isBurstOver(): Promise<boolean> {
    const progress = await Promise.all(peers.map(({ call }) => call("getProgress")));
    expect(progress.flatMap(({ failures }) => failures)).toEqual([]);
    const count = (key: "begun" | "ended"): number =>
      progress.reduce((sum, now, at) => sum + now[key] - (before[at]?.[key] ?? 0), 0);
    return (
      count("begun") === all.length && count("ended") === all.filter(({ pace }) => !pace).length
    );
  }
  const slowest = { putMs: 0, commandMs: 0 };
  const startedAt = performance.now();
  // Every peer makes small calls during the burst, and then again beside the slow transfers alone.
  for (let turn = 0, turnsLeft = 2 * peers.length; turnsLeft > 0; turn++) {
    const { call } = peers[turn % peers.length] as Peer;
    const name = `small/${turn}`;
    const [putMs, commandMs] = await Promise.all([
      call("timeSmallPut", name),
      call("timeCommand", name),
    ]);
    slowest.putMs = Math.max(slowest.putMs, Math.round(putMs));
    slowest.commandMs = Math.max(slowest.commandMs, Math.round(commandMs));
    if (await isBurstOver()) turnsLeft--;
    expect(performance.now() - startedAt, "the time of the fast transfers").toBeLessThan(90_000);
    await sleep(200);
  }

  await Promise.all(peers.map(({ call }) => call("release")));
  expect((await Promise.all(peers.map(({ call }) => call("finish")))).flat()).toEqual([]);
  const reads = uploads.map(({ name, size }): Transfer => ({ kind: "read", name, size }));
  await Promise.all(peers.map((peer, at) => run(peer, share(reads, at + 1))));
  const peaks = await Promise.all(nodes.map(({ call }) => call("getPeakBytes")));
  const peaksMb = peaks.map((bytes) => Math.round(bytes / 1e6));
  process.stdout.write(`${JSON.stringify({ ...slowest, peaksMb })}\n`);
  expect.soft(Math.max(...peaks), "the peak of a node's memory").toBeLessThan(maxBytes);
  expect.soft(slowest.putMs, "the slowest small put").toBeLessThan(1_000);
  expect.soft(slowest.commandMs, "the slowest command").toBeLessThan(1_000);
});

it("fails no put or read of up to three seconds in three rolling restarts", async () => {
  const { nodes, startClient, restart } = await startCluster({ hasBackup: true });
  const client = await startClient();
  const stored: Transfer = { kind: "put", name: "stored", size: 8 * mebibyte };
  await run(client, [stored]);
  const puts: Transfer[] = [];
  function createPair(pace: number): Transfer[] {
    const put: Transfer = { kind: "put", name: `new/${puts.length}`, size: 300_000 + puts.length };
    puts.push(put);
    return [
      { ...put, pace },
      { ...stored, kind: "read", pace },
    ];
  }
  const stop = new AbortController();
  async function keepBusy(): Promise<void> {
    for (let turn = 0; !stop.signal.aborted; turn++) {
      await client.call("begin", createPair([3_000, 0, 1_000, 2_000][turn % 4] ?? 0));
      await sleep(400);
    }
  }
  async function restartAll(): Promise<void> {
    for (const turn of range(9)) {
      const at = turn % 3;
      // These run on the node that stops. The client's run wherever it has sent them.
      await begin(nodes[at] as Peer, createPair(turn % 4 === 0 ? 3_000 : 1_000));
      await restart(at);
    }
  }
  await Promise.all([keepBusy(), restartAll().finally(() => stop.abort())]);
  expect(await client.call("finish")).toEqual([]);
  await run(
    client,
    puts.map((put) => ({ ...put, kind: "read" })),
  );
});

it("stops each node without waiting for a client's paused download, which then goes on", async () => {
  const { startClient, restart } = await startCluster();
  const client = await startClient();
  await run(client, [large]);
  await begin(client, [pausedRead]);
  for (const at of range(3)) expect(await restart(at)).toBeLessThan(maxUndelayedMs);
  await client.call("release");
  expect(await client.call("finish")).toEqual([]);
});

it.for(["client", "node"])(
  "makes the backup's last upload beside a %s's paused download",
  async (who) => {
    const { nodes, destination, startClient } = await startCluster({ hasBackup: true });
    const writer = nodes[0] as Peer;
    const getBackupEnd = async (): Promise<number> =>
      (await listBackups({ destination }))[0]?.ranges.at(-1)?.to.index ?? 0;
    await vi.waitUntil(getBackupEnd, wait);
    await run(writer, [large]);
    for (const reader of who === "client" ? [await startClient()] : nodes)
      await begin(reader, [pausedRead]);
    await writer.call("timeCommand", "last");
    const { appliedIndex } = await writer.call("status");
    expect(await getBackupEnd()).toBeLessThan(appliedIndex);

    const startedAt = performance.now();
    const [uploadMs, ...closeMs] = await Promise.all([
      vi
        .waitUntil(async () => (await getBackupEnd()) >= appliedIndex, { ...wait, timeout: 15_000 })
        .then(() => performance.now() - startedAt),
      ...nodes.map(({ call }) => call("close")),
    ]);
    expect(uploadMs).toBeLessThan(maxUndelayedMs);
    // A node's own read cannot move to another member, so it may use its five seconds.
    expect(Math.max(...closeMs)).toBeLessThan(maxUndelayedMs + (who === "node" ? 5_000 : 0));
  },
);
