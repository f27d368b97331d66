import { crc32 } from "node:zlib";
import { concatBytes, readU32, readU64, writeU32, writeU64 } from "@octopii/common";
import type { BackupMoment } from "@octopii/core/embedding";
import type { Entry } from "@octopii/raft";
import type { BackupDestination } from "./types.js";

// The objects of a continuous backup. Their names describe them, so that the writer needs no `get`,
// and so no key to decrypt them. Numbers have 16 digits, which makes names sort by their first one.
//
//   histories/SEQUENCE.TIME.CLUSTER_ID.CLUSTER                  empty; follows the first snapshot
//   CLUSTER_ID/parts/INDEX.TIME.NODE.NUMBER                     a backup file, cut into parts
//   CLUSTER_ID/snapshots/INDEX.TIME.REVISION.NODE.BYTES.CONFIRMED.HASH   empty; follows the parts
//   CLUSTER_ID/log/INDEX.TIME.REVISION.FIRST_INDEX.HASH         committed entries
//   CLUSTER_ID/state/superseded                                 empty; a restored node took over

/** The size of a snapshot's parts, and the size at which a log object ends. */
export const partBytes: number = 8 * 1024 * 1024;

/**
 * The time of everything that was copied from a node. The replay takes it from the state machine.
 */
export const unknownTime = 0;

/** One cluster ID in a destination. */
export interface HistoryObject {
  readonly name: string;
  readonly sequence: number;
  readonly time: number;
  readonly clusterId: number;
  readonly cluster: string;
}

/** A snapshot whose parts have all been stored. */
export interface SnapshotObject extends BackupMoment {
  readonly nodeId: number;
  readonly bytes: number;
  /** Whether a majority of the voters had the same state. */
  readonly isConfirmed: boolean;
  /** See {@link hashEntry}. 0 if the last entry had been compacted. */
  readonly lastHash: number;
}

/** Consecutive entries. The moment is that of the last one. */
export interface LogObject extends BackupMoment {
  readonly firstIndex: number;
  /** See {@link hashEntry}. */
  readonly lastHash: number;
}

/** An entry, and a time at which it had been applied. */
export interface TimedEntry extends Entry {
  readonly time: number;
  /** Whether `time` is only that of a later restart. */
  readonly isTimeLate?: boolean;
}

const join = (...numbers: number[]): string =>
  numbers.map((number) => String(number).padStart(16, "0")).join(".");

type Numbers = [number, number, number, number, number, number, number];

/** Returns null for a foreign name, such as that of a temporary file. */
function split(name: string, count: number): Numbers | null {
  const fields = name.split(".");
  const isValid = fields.length === count && fields.every((field) => /^\d{16}$/.test(field));
  return isValid ? (fields.map(Number) as Numbers) : null;
}

/** Lists the histories of all clusters in a destination, oldest first. */
export async function listHistories(destination: BackupDestination): Promise<HistoryObject[]> {
  const histories: HistoryObject[] = [];
  for await (const { name: base } of destination.list("histories")) {
    const at = base.lastIndexOf(".");
    const numbers = split(base.slice(0, at), 3);
    if (numbers === null) continue;
    const [sequence, time, clusterId] = numbers;
    // The request of a deposed leader can arrive after the next leader has written its own marker.
    if (histories.some((one) => one.clusterId === clusterId)) continue;
    const cluster = base.slice(at + 1).replace(/[^a-z\d-]/g, "?");
    histories.push({ name: `histories/${base}`, sequence, time, clusterId, cluster });
  }
  return histories;
}

export const getHistoryName = (history: Omit<HistoryObject, "name">): string =>
  `histories/${join(history.sequence, history.time, history.clusterId)}.${history.cluster}`;

/** Names the objects of one cluster ID. */
export class HistoryNames {
  readonly clusterId: number;

  constructor(clusterId: number) {
    this.clusterId = clusterId;
  }

  getSnapshotName(snapshot: SnapshotObject): string {
    const { index, time, revision, nodeId, bytes, isConfirmed, lastHash } = snapshot;
    const name = join(index, time, revision, nodeId, bytes, Number(isConfirmed), lastHash);
    return `${this.clusterId}/snapshots/${name}`;
  }

  getPartName({ index, time, nodeId }: SnapshotObject, number: number): string {
    return `${this.clusterId}/parts/${join(index, time, nodeId, number)}`;
  }

  listPartNames(snapshot: SnapshotObject): string[] {
    const length = Math.ceil(snapshot.bytes / partBytes);
    return Array.from({ length }, (_, number) => this.getPartName(snapshot, number));
  }

  getLogName({ index, time, revision, firstIndex, lastHash }: LogObject): string {
    return `${this.clusterId}/log/${join(index, time, revision, firstIndex, lastHash)}`;
  }
}

/** Lists the objects of one cluster ID. */
export class HistoryObjects extends HistoryNames {
  readonly destination: BackupDestination;

  constructor(destination: BackupDestination, clusterId: number) {
    super(clusterId);
    this.destination = destination;
  }

  /** Returns the snapshots, oldest first. */
  async listSnapshots(): Promise<SnapshotObject[]> {
    const snapshots: SnapshotObject[] = [];
    for await (const { name } of this.destination.list(`${this.clusterId}/snapshots`)) {
      const numbers = split(name, 7);
      if (numbers === null) continue;
      const [index, time, revision, nodeId, bytes, confirmed, lastHash] = numbers;
      snapshots.push({
        index,
        time,
        revision,
        nodeId,
        bytes,
        isConfirmed: confirmed === 1,
        lastHash,
      });
    }
    return snapshots;
  }

  /** Returns the snapshots that have all of their parts, oldest first. */
  async listWholeSnapshots(): Promise<SnapshotObject[]> {
    const snapshots = await this.listSnapshots();
    const parts = new Set<string>();
    for await (const name of this.listBefore("parts", Number.MAX_SAFE_INTEGER)) parts.add(name);
    return snapshots.filter((one) => this.listPartNames(one).every((name) => parts.has(name)));
  }

  /** Yields the log objects that end at `index` or later. Those of two leaders may overlap. */
  async *listLog(index: number): AsyncGenerator<LogObject, void, void> {
    for await (const { name } of this.destination.list(`${this.clusterId}/log`, join(index))) {
      const numbers = split(name, 5);
      if (numbers === null) continue;
      const [last, time, revision, firstIndex, lastHash] = numbers;
      yield { index: last, time, revision, firstIndex, lastHash };
    }
  }

  /** Returns the last log object that ends at `index` or later. */
  async findLastLog(index: number): Promise<LogObject | undefined> {
    let last: LogObject | undefined;
    for await (const one of this.listLog(index)) last = one;
    return last;
  }

  /** Returns the last moment that the log reaches from `start` without a gap. */
  async followLog(start: BackupMoment): Promise<BackupMoment> {
    let end = start;
    for await (const object of this.listLog(start.index + 1))
      if (object.firstIndex <= end.index + 1) end = object;
    return end;
  }

  /** Returns the newest moment that has an object, whether or not it can be restored. */
  async findEnd(): Promise<BackupMoment | undefined> {
    const snapshot = (await this.listSnapshots()).at(-1);
    return (await this.findLastLog(snapshot?.index ?? 0)) ?? snapshot;
  }

  /** Yields the full names in a folder whose index is below `index`, with temporary files. */
  async *listBefore(
    folder: "snapshots" | "parts" | "log",
    index: number,
  ): AsyncGenerator<string, void, void> {
    for await (const { name } of this.destination.list(`${this.clusterId}/${folder}`)) {
      if (name >= join(index)) return;
      if (/^\d{16}\./.test(name)) yield `${this.clusterId}/${folder}/${name}`;
    }
  }

  async isSuperseded(): Promise<boolean> {
    for await (const { name } of this.destination.list(`${this.clusterId}/state`))
      if (name === "superseded") return true;
    return false;
  }

  markSuperseded(): Promise<void> {
    return this.destination.put(`${this.clusterId}/state/superseded`, new Uint8Array(0));
  }
}

/** Reveals a log that has another entry at the same index, as a disk that was rolled back has. */
export const hashEntry = ({ term, data }: Entry): number =>
  ((data.length > 0 ? crc32(data) : 0) ^ term) >>> 0;

// A log object is a version byte, the entries, and the CRC-32 of its name and those bytes. An entry
// is `term u64, time u64, length u32, kind u8` and its data. `lateFlag` in the kind marks a late
// time. All integers are little-endian.
const logVersion = 1;
const entryHeaderBytes = 21;
const lateFlag = 0x80;
const kinds = ["command", "noop", "configuration", "bootstrap"] as const;

export const measureEntry = ({ data }: Entry): number => entryHeaderBytes + data.length;

export function encodeLog(name: string, entries: readonly TimedEntry[]): Uint8Array {
  const parts: Uint8Array[] = [Uint8Array.of(logVersion)];
  for (const { term, time, isTimeLate, kind, data } of entries) {
    const header = new Uint8Array(entryHeaderBytes);
    writeU64(header, 0, term);
    writeU64(header, 8, time);
    writeU32(header, 16, data.length);
    header[20] = kinds.indexOf(kind) | (isTimeLate ? lateFlag : 0);
    parts.push(header, data);
  }
  const bytes = concatBytes([...parts, new Uint8Array(4)]);
  writeU32(bytes, bytes.length - 4, crc32(bytes.subarray(0, -4), crc32(name)));
  return bytes;
}

/** @throws if the object is damaged, or has another format. */
export function decodeLog(name: string, object: LogObject, bytes: Uint8Array): TimedEntry[] {
  const end = bytes.length - 4;
  if (end < 1 || readU32(bytes, end) !== crc32(bytes.subarray(0, end), crc32(name)))
    throw new Error("its checksum does not match");
  if (bytes[0] !== logVersion)
    throw new Error(`it has format ${bytes[0]}, but this release reads format ${logVersion}`);
  const entries: TimedEntry[] = [];
  for (let at = 1, index = object.firstIndex; index <= object.index; index++) {
    const start = at + entryHeaderBytes;
    const flags = bytes[at + 20] ?? kinds.length;
    const kind = kinds[flags & ~lateFlag];
    if (kind === undefined || start + readU32(bytes, at + 16) > end)
      throw new Error(`entry ${index} is invalid`);
    const data = bytes.subarray(start, start + readU32(bytes, at + 16));
    const [term, time] = [readU64(bytes, at), readU64(bytes, at + 8)];
    entries.push({ index, term, time, isTimeLate: flags >= lateFlag, kind, data });
    at = start + data.length;
  }
  return entries;
}

/**
 * Returns a cluster's newest history, if it has one.
 * @throws if an earlier one was still written after that began, so that either may be the real one.
 */
export async function findNewestHistory(
  destination: BackupDestination,
  histories: readonly HistoryObject[],
): Promise<HistoryObject | undefined> {
  const newest = histories.at(-1);
  for (const { clusterId, name } of histories.slice(0, -1)) {
    const objects = new HistoryObjects(destination, clusterId);
    if (await objects.isSuperseded()) continue;
    if (((await objects.findEnd())?.time ?? 0) > (newest?.time ?? 0))
      throw new Error(
        `two clusters have written to it at once. Select a history, or delete the marker of the wrong one: ${name} or ${newest?.name}`,
      );
  }
  return newest;
}
