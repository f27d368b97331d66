import { type ChildProcess, fork } from "node:child_process";
import { randomBytes } from "node:crypto";
import { appendFileSync, mkdirSync, writeFileSync } from "node:fs";
import { rm } from "node:fs/promises";
import { join } from "node:path";
import { nextMessage } from "../cluster/cluster.ts";
import { isSelected } from "../cluster/settings.ts";
import { takeTurns } from "../cluster/take-turns.ts";
import { createRow, type Row } from "../row.ts";
import { withDirectory } from "../store/cluster.ts";
import { createIdentities, type Identities } from "../transport/credentials.ts";
import type { Report, Setup } from "./lane-process.ts";
import { type Rsync, startRsync } from "./rsync.ts";

const mebibyte = 1024 * 1024;
const fileMebibytes = 256;
const rsyncName = "rsync --fsync over SSH";

/** Sends files between two processes over TCP, alternating with rsync over SSH. */
export function benchShippingLane(): Promise<Row[]> {
  return withDirectory(async (directory) => {
    const rsync = await startRsync(directory).catch((error: unknown) => {
      console.error(`shipping-lane: cannot run rsync over SSH: ${String(error)}`);
      return null;
    });
    const rows: Row[] = [];
    try {
      for (const [name, measure] of Object.entries(workloads).filter(([it]) => isSelected(it))) {
        console.error(`shipping-lane: ${name}`);
        rows.push(...(await measure(join(directory, name), rsync, await createIdentities())));
      }
      return rows;
    } finally {
      rsync?.close();
    }
  });
}

const workloads = { "small-files": measureSmallFiles, "large-file": measureLargeFile };

/** Sends 3,000 files of 4 KiB in 30 subdirectories. */
async function measureSmallFiles(
  from: string,
  rsync: Rsync | null,
  identities: Identities,
): Promise<Row[]> {
  for (let file = 0; file < 3_000; file += 1) {
    mkdirSync(join(from, `${file % 30}`), { recursive: true });
    writeFileSync(join(from, `${file % 30}`, `${file}`), randomBytes(4_096), { flush: true });
  }
  // Each copy has its own target, so that no round pays for the removal of another's files.
  let copies = 0;
  const [samples = [], theirs = []] = await withLane(identities, (send) => {
    const ours = async (to: string) => (await send(from, to)).durationMs;
    const other = rsync && ((to: string) => rsync.copy(`${from}/`, to, ["-rpt"]));
    return takeTurns({
      contenders: other ? [ours, other] : [ours],
      measure: (copy) => copy(`${from}-copy-${copies++}`),
    });
  });
  const peer = { name: rsyncName, samples: theirs };
  const name = "shipping-lane/small-files";
  return [createRow({ name, unit: "ms", better: "less", samples, peer })];
}

async function measureLargeFile(
  from: string,
  rsync: Rsync | null,
  identities: Identities,
): Promise<Row[]> {
  for (let left = fileMebibytes; left > 0; left -= 1)
    appendFileSync(from, randomBytes(mebibyte), { flush: left === 1 });
  const to = `${from}-copy`;
  const toSpeed = (durationMs: number): number => (fileMebibytes * 1_000) / durationMs;
  const reports: Report[] = [];
  const [samples = [], theirs = []] = await withLane(identities, (send) => {
    const ours = async (): Promise<number> => {
      const report = await send(from, to);
      reports.push(report);
      return report.durationMs;
    };
    return takeTurns({
      contenders: rsync ? [ours, () => rsync.copy(from, to)] : [ours],
      measure: async (copy) => toSpeed(await copy()),
      settle: () => rm(to),
    });
  });
  return [
    createRow({
      name: "shipping-lane/large-file",
      unit: "MiB/s",
      better: "more",
      samples,
      peer: { name: rsyncName, samples: theirs },
      goalRatio: 1.2,
    }),
    createRow({
      name: "shipping-lane/large-file-extra-memory",
      unit: "MiB",
      better: "less",
      // A later transfer reuses the memory of the first, so it would show too little.
      samples: reports.slice(0, 1).map(({ extraBytes }) => extraBytes / mebibyte),
      goal: 64,
    }),
  ];
}

/** Sends `from` to `to`. Returns the larger of the sender's and the receiver's figures. */
type Send = (from: string, to: string) => Promise<Report>;

/** Starts a sender and a receiver, which serve all transfers of `run`. */
async function withLane<Result>(
  { client, server }: Identities,
  run: (send: Send) => Promise<Result>,
): Promise<Result> {
  const start = (): ChildProcess => fork(new URL("./lane-process.ts", import.meta.url));
  const [sender, receiver] = [start(), start()];
  // Each call of `nextMessage` adds a listener for the exit.
  for (const child of [sender, receiver]) child.setMaxListeners(0);
  try {
    receiver.send({ credentials: server } satisfies Setup);
    const address = await nextMessage<string>(receiver);
    sender.send({ credentials: client, address } satisfies Setup);
    await nextMessage(sender);
    return await run(async (from, to) => {
      receiver.send(to);
      await nextMessage(receiver);
      sender.send(from);
      const reports = await Promise.all([sender, receiver].map(nextMessage<Report>));
      const getLarger = (key: keyof Report) => Math.max(...reports.map((report) => report[key]));
      return { durationMs: getLarger("durationMs"), extraBytes: getLarger("extraBytes") };
    });
  } finally {
    for (const child of [sender, receiver]) if (child.connected) child.disconnect();
  }
}
