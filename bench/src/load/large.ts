import { readdirSync, rmSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { readMemoryMiB } from "../cluster/cluster.js";
import { createRow, type Row } from "../row.js";
import { startRsync } from "../shipping-lane/rsync.js";
import { readSize } from "../store/cluster.js";
import type { EngineName } from "../store/rows-store.js";
import {
  callRepeatedly,
  countFailures,
  isSelected,
  type LoadCluster,
  type LoadNode,
  measureBytes,
  mebibyte,
  type Progress,
  selectVariants,
  withLoadCluster,
} from "./load-cluster.js";
import { time } from "./timing.js";

const rowCount = readSize("OCTOPII_BENCH_ROWS", 1_000_000);
const updatesPerSecond = 1_000;

/** Tracks the largest memory and directory of any node. */
class Peaks {
  memoryMiB = 0;
  directoryBytes = 0;
  readonly #timer: NodeJS.Timeout;

  constructor(nodes: readonly LoadNode[]) {
    this.#timer = setInterval(() => {
      for (const node of nodes)
        try {
          this.directoryBytes = Math.max(this.directoryBytes, measureBytes(node.directory));
          this.memoryMiB = Math.max(this.memoryMiB, readMemoryMiB(node.pid) || 0);
        } catch {
          // The node is restarting.
        }
    }, 100).unref();
  }

  stop(): void {
    clearInterval(this.#timer);
  }
}

/** Returns the milliseconds that rsync needs for the leader's snapshot, or null without rsync. */
async function measureRsync({ directory, nodes }: LoadCluster): Promise<number | null> {
  const rsync = await startRsync(directory).catch(() => null);
  const snapshots = join(nodes[0].directory, "snapshots");
  const [file = ""] = readdirSync(snapshots).filter((name) => name.endsWith(".snapshot"));
  const ms = await rsync?.copy(join(snapshots, file), join(directory, "copy"));
  rsync?.close();
  rmSync(join(directory, "copy"), { force: true });
  return ms ?? null;
}

/**
 * Takes the third node through a start with an empty disk, a restart, and a lag that needs a
 * snapshot.
 */
async function disturb(cluster: LoadCluster, progress: Progress): Promise<Record<string, number>> {
  const [leader, , node] = cluster.nodes;
  const start = async (what: string): Promise<number> => {
    node.start();
    const ms = await time(() => node.call("catchUp"));
    progress(`${what}: ${Math.round(ms)} ms`);
    return ms;
  };
  const newNodeMs = await start("a new node");
  await node.kill();
  const restartMs = await start("a restart");
  if (!isSelected("lagging")) return { "new-node": newNodeMs, restart: restartMs };
  await node.kill();
  const backupMs = await time(() => leader.call("backUp", join(cluster.directory, "backup")));
  rmSync(join(cluster.directory, "backup"));
  // The leader keeps its log until 256 MiB have followed a snapshot, such as that of the backup.
  await leader.call("fill", Math.min(rowCount, 280_000));
  await leader.call("snapshot");
  const laggingMs = await start("a lagging node");
  return { "new-node": newNodeMs, restart: restartMs, backup: backupMs, "lagging-node": laggingMs };
}

/**
 * Restarts the cluster on the default transport, and returns how long a new node takes to catch up.
 */
async function catchUpOnAuto(
  { nodes }: LoadCluster,
  startUpdates: () => () => unknown,
): Promise<number> {
  const [first, second, third] = nodes;
  await Promise.all(nodes.map((node) => node.kill()));
  rmSync(third.directory, { recursive: true });
  for (const node of [first, second]) node.start({ transport: "auto" });
  await Promise.all([first.call("catchUp"), second.call("catchUp")]);
  const stop = startUpdates();
  third.start({ transport: "auto" });
  return time(() => third.call("catchUp")).finally(stop);
}

/** Returns the share of the memory that the first node returns after deleting most rows, in %. */
async function measureReturned({ nodes: [node, , third] }: LoadCluster): Promise<number> {
  await third.kill();
  await node.call("collectGarbage");
  const beforeMiB = readMemoryMiB(node.pid);
  await node.call("removeNineOfTen", rowCount);
  await node.call("collectGarbage");
  return 100 * (1 - readMemoryMiB(node.pid) / beforeMiB);
}

async function measure(
  cluster: LoadCluster,
  engine: EngineName,
  progress: Progress,
): Promise<Row[]> {
  const { nodes, client } = cluster;
  const rows: Row[] = [];
  const add = (name: string, value: number, unit: string, more?: object): void => {
    const figure = { name: `large/${engine}-${name}`, unit, samples: [value] };
    rows.push(createRow({ ...figure, better: "less", ...more }));
    progress(`${name}: ${value.toFixed(1)} ${unit}`);
  };
  const pickKeys = () =>
    Array.from({ length: updatesPerSecond / 20 }, () => Math.floor(Math.random() * rowCount));
  const startUpdates = () => callRepeatedly(() => client.commands.put(pickKeys()), 50);
  await nodes[2].call("catchUp");
  await nodes[2].kill();
  rmSync(nodes[2].directory, { recursive: true });
  const peaks = new Peaks(nodes);
  add("loading", (await time(() => nodes[0].call("fill", rowCount))) / 1_000, "s");
  // The first call may only join a snapshot that began during the load.
  for (const _ of [1, 2]) await Promise.all(nodes.slice(0, 2).map((node) => node.call("snapshot")));
  const stop = startUpdates();
  await sleep(3_000);
  const rsyncMs = await measureRsync(cluster);
  const rsync = { name: "rsync --fsync over SSH, in this run", value: rsyncMs && rsyncMs / 1_000 };
  const usual = { name: "the usual memory", value: readMemoryMiB(nodes[0].pid) };
  const data = {
    name: "the data",
    value: ((await nodes[0].call("status")).disk?.dataBytes ?? 0) / mebibyte,
  };
  const { "new-node": newNodeMs = 0, ...durations } = await disturb(cluster, progress);
  add("failed", countFailures(await stop()), "calls", { goal: 0 });
  peaks.stop();
  for (const [name, ms] of Object.entries(durations)) add(name, ms / 1_000, "s");
  add("peak-directory", peaks.directoryBytes / mebibyte, "MiB", { peer: data, goalRatio: 4 });
  if (engine === "memory")
    add("peak-memory", peaks.memoryMiB, "MiB", { peer: usual, goalRatio: 1.33 });
  add("new-node-tcp", newNodeMs / 1_000, "s", { peer: rsync, goalRatio: 3 });
  if (isSelected("auto")) {
    const autoMs = await catchUpOnAuto(cluster, startUpdates);
    add("new-node-auto", autoMs / 1_000, "s", { peer: rsync, goalRatio: 8 });
  }
  if (engine === "memory")
    add("memory-returned", await measureReturned(cluster), "%", { better: "more", goal: 50 });
  return rows;
}

/** Measures the memory, disk and catch-up of three nodes with a gigabyte under random updates. */
export async function benchLarge(progress: Progress): Promise<Row[]> {
  const rows: Row[] = [];
  for (const engine of selectVariants(["memory", "lmdb"] as const)) {
    const report: Progress = (line) => progress(`large, ${engine}: ${line}`);
    const run = (cluster: LoadCluster) => measure(cluster, engine, report);
    rows.push(...(await withLoadCluster({ size: 3, transport: "tcp", engine }, run)));
  }
  return rows;
}
