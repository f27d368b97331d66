import { type ChildProcess, fork } from "node:child_process";
import { randomBytes } from "node:crypto";
import { appendFileSync, mkdirSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { nextMessage } from "../cluster/cluster.js";
import { isSelected, readSettings } from "../cluster/settings.js";
import { createRow, type Row } from "../row.js";
import { withDirectory } from "../store/cluster.js";
import { createIdentities, type Identities } from "../transport/credentials.js";
import type { Job, Report } from "./lane-process.js";
import { type Rsync, startRsync } from "./rsync.js";

const mebibyte = 1024 * 1024;
const fileMebibytes = 256;
const { rounds } = readSettings();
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
  const samples: number[] = [];
  const peer = { name: rsyncName, samples: [] as number[] };
  for (let round = 1; round <= rounds; round += 1) {
    // Each copy has its own target, so that no round pays for the removal of another's files.
    samples.push((await transfer(identities, from, `${from}-lane-${round}`)).durationMs);
    if (rsync) peer.samples.push(await rsync.copy(`${from}/`, `${from}-rsync-${round}`, ["-rpt"]));
  }
  const name = "shipping-lane/small-files";
  // The goal allows more time than rsync's, because Node.js cannot sync many files with one call.
  return [createRow({ name, unit: "ms", better: "less", samples, peer, goalRatio: 1.3 })];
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
  const peer = { name: rsyncName, samples: [] as number[] };
  while (reports.length < rounds) {
    reports.push(await transfer(identities, from, to));
    rmSync(to);
    if (rsync) peer.samples.push(toSpeed(await rsync.copy(from, to)));
    rmSync(to, { force: true });
  }
  return [
    createRow({
      name: "shipping-lane/large-file",
      unit: "MiB/s",
      better: "more",
      samples: reports.map(({ durationMs }) => toSpeed(durationMs)),
      peer,
      goalRatio: 1,
    }),
    createRow({
      name: "shipping-lane/large-file-extra-memory",
      unit: "MiB",
      better: "less",
      samples: reports.map(({ extraBytes }) => extraBytes / mebibyte),
      goal: 64,
    }),
  ];
}

/** Returns the larger of the sender's and the receiver's figures. */
async function transfer({ client, server }: Identities, from: string, to: string): Promise<Report> {
  const start = (): ChildProcess => fork(new URL("./lane-process.ts", import.meta.url));
  const [sender, receiver] = [start(), start()];
  try {
    receiver.send({ credentials: server, path: to } satisfies Job);
    const address = await nextMessage<string>(receiver);
    sender.send({ credentials: client, path: from, address } satisfies Job);
    const reports = await Promise.all([sender, receiver].map(nextMessage<Report>));
    const getLarger = (key: keyof Report) => Math.max(...reports.map((report) => report[key]));
    return { durationMs: getLarger("durationMs"), extraBytes: getLarger("extraBytes") };
  } finally {
    for (const child of [sender, receiver]) if (child.connected) child.disconnect();
  }
}
