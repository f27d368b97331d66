import { readdirSync, rmSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { readMemoryMiB } from "../cluster/cluster.ts";
import { createRow, expectNone, type Row } from "../row.ts";
import { startRsync } from "../shipping-lane/rsync.ts";
import { readSize } from "../store/cluster.ts";
import {
  callRepeatedly,
  countFailures,
  type LoadCluster,
  type LoadNode,
  measureBytes,
  mebibyte,
  withLoadCluster,
} from "./load-cluster.ts";
import { time } from "./timing.ts";

const rowCount = readSize("OCTOPII_BENCH_ROWS", 300_000);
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

async function measure(cluster: LoadCluster): Promise<Row[]> {
  const { nodes, client } = cluster;
  const pickKeys = () =>
    Array.from({ length: updatesPerSecond / 20 }, () => Math.floor(Math.random() * rowCount));
  await nodes[2].call("catchUp");
  await nodes[2].stop("SIGKILL");
  rmSync(nodes[2].directory, { recursive: true });
  const peaks = new Peaks(nodes);
  await nodes[0].call("fill", rowCount);
  // The first call may only join a snapshot that began during the load.
  for (const _ of [1, 2]) await Promise.all(nodes.slice(0, 2).map((node) => node.call("snapshot")));
  const stop = callRepeatedly(() => client.commands.put(pickKeys()), 50);
  await sleep(3_000);
  const rsyncMs = await measureRsync(cluster);
  const rsync = { name: "rsync --fsync over SSH", value: rsyncMs && rsyncMs / 1_000 };
  const usual = { name: "the usual memory", value: readMemoryMiB(nodes[0].pid) };
  const data = {
    name: "the data",
    value: ((await nodes[0].call("status")).disk?.dataBytes ?? 0) / mebibyte,
  };
  nodes[2].start();
  const newNodeMs = await time(() => nodes[2].call("catchUp"));
  expectNone(countFailures(await stop()), "updates failed");
  peaks.stop();
  const figures = [
    { name: "large/new-node-replays-log", unit: "s", samples: [newNodeMs / 1_000], peer: rsync },
    {
      name: "large/peak-directory",
      unit: "MiB",
      samples: [peaks.directoryBytes / mebibyte],
      peer: data,
      goalRatio: 4,
    },
    {
      name: "large/peak-memory",
      unit: "MiB",
      samples: [peaks.memoryMiB],
      peer: usual,
      goalRatio: 1.33,
    },
  ];
  return figures.map((figure) => createRow({ ...figure, better: "less" }));
}

/** Measures the memory and disk of three nodes under random updates, and a new node's catch-up. */
export function benchLarge(): Promise<Row[]> {
  console.error(`large: ${rowCount} rows`);
  return withLoadCluster({}, measure);
}
