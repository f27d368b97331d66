import { rmSync } from "node:fs";
import { join } from "node:path";
import { readSize } from "../store/cluster.ts";
import type { Caller, Contender, Role } from "./contenders.ts";
import { type FileSet, mebibyte, type Sample } from "./file-probes.ts";

/** A kind of call. It has a row for each role that makes it. */
export interface Workload {
  readonly name: string;
  readonly unit: "MiB/s" | "1/s";
  /** The roles, each with its goal for the ratio to NATS, or null. */
  readonly goals: Partial<Record<Role, number | null>>;
  /** The files that it reads. */
  readonly set?: FileSet;
  readonly isDistant?: true;
  /** Whether one batch of Raft serves many calls, which V8 then needs long to optimize. */
  readonly isBatched?: true;
  /** @param path - A file of {@link largeMebibytes}. */
  run(caller: Caller, turn: { durationMs: number; path: string }): Promise<Sample>;
  cleanUp?(contender: Contender): Promise<unknown>;
}

export const largeMebibytes: number = readSize("OCTOPII_BENCH_FILE_MIB", 128);

const large = { count: 1, bytes: largeMebibytes * mebibyte };
const medium = { count: 32, bytes: 256 * 1024 };
const downloaded = { count: 10, bytes: mebibyte };
const distant = { count: 1, bytes: large.bytes / 4 };

export const workloads: readonly Workload[] = [
  {
    name: "large-put",
    unit: "MiB/s",
    goals: { client: 1.6, leader: 2, follower: null },
    run: (caller, { path }) => caller.call("putLarge", path),
    cleanUp: ({ client }) => client.call("deleteLarge"),
  },
  {
    name: "large-read",
    unit: "MiB/s",
    goals: { client: 2, leader: null },
    set: large,
    run: (caller) => caller.call("download", { set: large, downloads: 1 }),
  },
  {
    name: "distant-read",
    unit: "MiB/s",
    goals: { client: 1.25 },
    set: distant,
    isDistant: true,
    run: (caller) => caller.call("download", { set: distant, downloads: 1, isDistant: true }),
  },
  {
    name: "300-downloads",
    unit: "MiB/s",
    goals: { client: null },
    set: downloaded,
    run: (caller) => caller.call("download", { set: downloaded, downloads: 300 }),
  },
  {
    name: "256KiB-reads",
    unit: "1/s",
    goals: { client: null },
    set: medium,
    run: (caller, { durationMs }) => caller.call("readMany", { set: medium, durationMs }),
  },
  {
    name: "256KiB-puts",
    unit: "1/s",
    goals: { client: 1.25 },
    run: (caller, { durationMs }) => caller.call("putMany", { bytes: medium.bytes, durationMs }),
  },
  {
    name: "small-puts",
    unit: "1/s",
    goals: { client: 1.2, leader: null, follower: null },
    isBatched: true,
    run: (caller, { durationMs }) => caller.call("putMany", { bytes: 4_096, durationMs }),
  },
];

/** Sends the large file to one member over the bare lane, for comparison with a leader's put. */
export const laneWorkload: Workload = {
  name: "large-put-vs-lane",
  unit: "MiB/s",
  goals: {},
  run: (caller, { path }) => caller.call("shipLarge", path),
  async cleanUp({ directory }) {
    for (const id of [1, 2, 3]) rmSync(join(directory, `node-${id}.copy`), { force: true });
  },
};
