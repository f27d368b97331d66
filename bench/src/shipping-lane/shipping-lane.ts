import { type ChildProcess, fork } from "node:child_process";
import { randomBytes } from "node:crypto";
import { appendFileSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { createRow, type Row } from "../row.js";
import { readSize } from "../store/cluster.js";
import { createIdentities, type Identities } from "../transport/credentials.js";
import type { Job, Report } from "./lane-process.js";
import { type Rsync, startRsync } from "./rsync.js";

const mebibyte = 1024 * 1024;
const fileMebibytes = readSize("OCTOPII_BENCH_FILE_MIB", 1_024);
const rounds = readSize("OCTOPII_BENCH_ROUNDS", 3);
const toSpeed = (durationMs: number): number => (fileMebibytes * 1_000) / durationMs;

/** Runs `measure` with two unused paths on the measured disk, and rsync if it is available. */
async function withRsync(
  progress: (line: string) => void,
  measure: (from: string, to: string, rsync: Rsync | null) => Promise<Row[]>,
): Promise<Row[]> {
  const parent =
    process.env.OCTOPII_BENCH_DIRECTORY ?? fileURLToPath(new URL("../../.cache", import.meta.url));
  mkdirSync(parent, { recursive: true });
  const directory = mkdtempSync(join(parent, "shipping-lane-"));
  const [from, to] = [join(directory, "source"), join(directory, "copy")];
  const rsync = await startRsync(directory).catch((error: unknown) => {
    progress(`shipping-lane: cannot run rsync over SSH: ${String(error)}`);
    return null;
  });
  try {
    return await measure(from, to, rsync);
  } finally {
    rsync?.close();
    rmSync(directory, { recursive: true, force: true });
  }
}

/** Sends 3,000 files of 4 KiB in 30 subdirectories over TCP, alternating with rsync over SSH. */
export function benchSmallFiles(progress: (line: string) => void): Promise<Row[]> {
  return withRsync(progress, async (from, to, rsync) => {
    for (let file = 0; file < 3_000; file += 1) {
      mkdirSync(join(from, `${file % 30}`), { recursive: true });
      writeFileSync(join(from, `${file % 30}`, `${file}`), randomBytes(4_096), { flush: true });
    }
    const identities = await createIdentities();
    const samples: number[] = [];
    const peer: number[] = [];
    for (let round = 1; round <= rounds; round += 1) {
      progress(`shipping-lane-small-files: round ${round} of ${rounds}`);
      // Each copy has its own target, so that no round pays for the removal of another's files.
      const reports = await transfer("tcp", identities, from, `${to}-lane-${round}`);
      samples.push(Math.max(...reports.map((report) => report.durationMs)));
      if (rsync !== null) peer.push(await rsync.copy(`${from}/`, `${to}-rsync-${round}`, ["-rpt"]));
    }
    return [
      createRow({
        name: "shipping-lane/small-files",
        unit: "ms",
        better: "less",
        samples,
        peer: { name: "rsync --fsync over SSH, in this run", samples: peer },
        goalRatio: 1.25,
      }),
    ];
  });
}

/** Sends a file between two processes over TCP and QUIC, alternating with rsync over SSH. */
export function benchShippingLane(progress: (line: string) => void): Promise<Row[]> {
  return withRsync(progress, async (from, to, rsync) => {
    for (let left = fileMebibytes; left > 0; left -= 1)
      appendFileSync(from, randomBytes(mebibyte), { flush: left === 1 });
    const identities = await createIdentities();
    const reports = { tcp: [] as Report[][], quic: [] as Report[][] };
    const peer: number[] = [];
    for (let round = 1; round <= rounds; round += 1) {
      progress(`shipping-lane: round ${round} of ${rounds}`);
      // QUIC is much slower, so it runs only once.
      for (const transport of round === 1 ? (["quic", "tcp"] as const) : (["tcp"] as const)) {
        reports[transport].push(await transfer(transport, identities, from, to));
        rmSync(to);
      }
      if (rsync !== null) peer.push(toSpeed(await rsync.copy(from, to)));
      rmSync(to, { force: true });
    }
    return [...createRows("tcp", reports.tcp, peer), ...createRows("quic", reports.quic, peer)];
  });
}

/**
 * @param route - The IP address that the receiver listens on, and the one that the sender dials.
 * @returns The reports of the sender and the receiver.
 */
export async function transfer(
  transport: Job["transport"],
  { client, server }: Identities,
  from: string,
  to: string,
  { near, far } = { near: "127.0.0.1", far: "127.0.0.1" },
): Promise<Report[]> {
  const start = (): ChildProcess => fork(new URL("./lane-process.ts", import.meta.url));
  const [sender, receiver] = [start(), start()];
  try {
    receiver.send({ transport, credentials: server, path: to, listenIp: near } satisfies Job);
    const address = (await nextMessage<string>(receiver)).replace(near, far);
    sender.send({ transport, credentials: client, path: from, address } satisfies Job);
    return await Promise.all([sender, receiver].map(nextMessage<Report>));
  } finally {
    for (const child of [sender, receiver]) if (child.connected) child.disconnect();
  }
}

function nextMessage<Message>(child: ChildProcess): Promise<Message> {
  return new Promise((resolve, reject) => {
    child.once("message", (message) => resolve(message as Message));
    child.once("exit", (code) => reject(new Error(`A transfer process exited with ${code}.`)));
  });
}

function createRows(transport: Job["transport"], reports: Report[][], rsync: number[]): Row[] {
  const collect = (field: keyof Report, combine: (...values: number[]) => number): number[] =>
    reports.map((sides) => combine(...sides.map((side) => side[field])));
  return [
    createRow({
      name: `shipping-lane/${transport}-speed`,
      unit: "MiB/s",
      better: "more",
      samples: collect("durationMs", Math.max).map(toSpeed),
      peer: {
        name: "rsync --fsync over SSH, in this run",
        samples: rsync.slice(0, reports.length),
      },
      goalRatio: transport === "tcp" ? 1 : 0.3,
    }),
    createRow({
      name: `shipping-lane/${transport}-extra-memory`,
      unit: "MiB in the larger process",
      better: "less",
      samples: collect("extraBytes", Math.max).map((bytes) => bytes / mebibyte),
      ...(transport === "tcp" && { goal: 64 }),
    }),
    createRow({
      name: `shipping-lane/${transport}-cpu`,
      unit: "s/GiB in both processes",
      better: "less",
      samples: collect(
        "cpuSeconds",
        (sent, received) => ((sent + received) * 1024) / fileMebibytes,
      ),
    }),
  ];
}
