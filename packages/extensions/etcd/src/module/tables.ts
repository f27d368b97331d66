// The module's tables, and the codecs of their rows. Rows are stored as tuples, so that no row
// repeats its field names.
//
// | Table     | Key                    | Value                                                  |
// | --------- | ---------------------- | ------------------------------------------------------ |
// | log       | a `Change`             | the new version and value, and the previous version    |
// | keys      | key                    | the key's current version                              |
// | replaced  | [key, revision, index] | the version that the change at this position replaced  |
// | leases    | lease ID               | a `Lease`                                              |
// | leaseKeys | [lease ID, key]        | true                                                   |
// | state     | a name                 | the revision, `State`, client URLs, lease weights      |
//
// Only `log` holds values. `keys` and `replaced` point into it, so counts and most comparisons
// read no value.
import { type Key, type QueryContext, type Table, type Tables, table } from "@octopii/store";
import type { Position } from "./types.js";

const names = ["keys", "log", "replaced", "leases", "leaseKeys", "state"] as const;

/** All are system tables, which operators cannot edit, because their rows refer to each other. */
export const tables: Tables = Object.fromEntries(
  names.map((name) => [`etcd.${name}`, { ...table(), isSystem: true }]),
);

/** Returns a table of the module. Despite its type, it is writable only inside a command. */
export const getTable = <Value, K extends Key>(
  { db }: QueryContext,
  name: (typeof names)[number],
): Table<Value, K> => db[`etcd.${name}`] as never;

/** One version of a key, without its value. */
export interface Version {
  readonly modRevision: number;
  /** Which of the changes of `modRevision` wrote this version, counted from 0. */
  readonly index: number;
  readonly createRevision: number;
  /** The number of writes since the key was created, starting at 1. */
  readonly version: number;
  /** The lease ID in decimal, or "" if the key has no lease. */
  readonly lease: string;
}
export type VersionRow = readonly [number, number, number, number, string];

export function encodeVersion(fields: Version): VersionRow {
  return [fields.modRevision, fields.index, fields.createRevision, fields.version, fields.lease];
}

export function decodeVersion([
  modRevision,
  index,
  createRevision,
  version,
  lease,
]: VersionRow): Version {
  return { modRevision, index, createRevision, version, lease };
}

/**
 * A put or deletion of one key. All of these fields are in the key of its log row, so counting
 * keys and filtering events by key decode no rows.
 */
export interface Change extends Position {
  /** 1 if the change created the key, 0 if it updated it, and -1 if it deleted it. */
  readonly keyCountDelta: -1 | 0 | 1;
  readonly key: string;
}
export type LogKey = readonly [number, number, -1 | 0 | 1, string];

export function encodeChange({ revision, index, keyCountDelta, key }: Change): LogKey {
  return [revision, index, keyCountDelta, key];
}

export function decodeChange([revision, index, keyCountDelta, key]: LogKey): Change {
  return { revision, index, keyCountDelta, key };
}

/** Returns the prefix of the log key at a position, for use as the bound of a range. */
export function encodePosition({ revision, index }: Position): readonly [number, number] {
  return [revision, index];
}

/** What a change wrote and what it replaced. */
interface LogRecord {
  /** Null for a deletion. */
  readonly written: { readonly version: Version; readonly value: Uint8Array } | null;
  /** Null if the key did not exist. */
  readonly previous: Version | null;
}
export type LogRow = readonly [readonly [VersionRow, Uint8Array] | null, VersionRow | null];

export function encodeLogRecord({ written, previous }: LogRecord): LogRow {
  return [
    written && [encodeVersion(written.version), written.value],
    previous && encodeVersion(previous),
  ];
}

export function decodeLogRecord([written, previous]: LogRow): LogRecord {
  return {
    written: written && { version: decodeVersion(written[0]), value: written[1] },
    previous: previous && decodeVersion(previous),
  };
}

/** The compaction progress and the last election. */
export interface State {
  /** Reads of earlier revisions are rejected. -1 before the first compaction. */
  readonly compactRevision: number;
  /** Where in the log the background deletion of compacted versions continues. */
  readonly cleanFrom: Position;
  /** Whether that deletion has reached `compactRevision`. */
  readonly isClean: boolean;
  /** The store's own revision, which is not an etcd revision, and its time at the last election. */
  readonly election: { readonly storeRevision: number; readonly time: number };
  /** The oldest revision that the next scheduled compaction keeps, and when it was current. */
  readonly retained?: { readonly revision: number; readonly time: number };
}
export interface StateRow extends Pick<State, "compactRevision" | "isClean"> {
  readonly cleanFrom: readonly [number, number];
  readonly election: readonly [number, number];
  readonly retained?: readonly [number, number];
}

export function encodeState({ retained, ...state }: State): StateRow {
  return {
    ...state,
    cleanFrom: encodePosition(state.cleanFrom),
    election: [state.election.storeRevision, state.election.time],
    ...(retained && { retained: [retained.revision, retained.time] }),
  };
}

export function decodeState({ retained, ...row }: StateRow): State {
  return {
    ...row,
    cleanFrom: { revision: row.cleanFrom[0], index: row.cleanFrom[1] },
    election: { storeRevision: row.election[0], time: row.election[1] },
    ...(retained && { retained: { revision: retained[0], time: retained[1] } }),
  };
}

export interface Lease {
  /** The granted time to live, in seconds. */
  readonly ttl: number;
  /** The store's time of the grant or the last keep-alive, in milliseconds. */
  readonly renewedAt: number;
  /** `State.election.storeRevision` at that time. It shows whether an election has followed. */
  readonly electionRevision: number;
}
export type LeaseRow = readonly [number, number, number];

export function encodeLease({ ttl, renewedAt, electionRevision }: Lease): LeaseRow {
  return [ttl, renewedAt, electionRevision];
}

export function decodeLease([ttl, renewedAt, electionRevision]: LeaseRow): Lease {
  return { ttl, renewedAt, electionRevision };
}
