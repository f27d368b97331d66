/**
 * Validates the results of the application's storage. Database drivers return numbers as text or as
 * bigints, and bytes in several forms. The node would skip such entries, or never elect a leader.
 */
import {
  anArray,
  anObject,
  arrayOf,
  aUint8Array,
  checkArgument,
  findBytesError,
  integer,
  isThenable,
  oneOf,
  optional,
  rule,
} from "@octopii/common";
import { aConfiguration } from "../configuration/index.ts";
import type { LogStorage, SnapshotStorage, SnapshotWriter, StoredLog } from "../interfaces.ts";
import type { Entry, Index, SnapshotMetadata } from "../types.ts";
import { openChunks } from "./snapshots/snapshot-chunks.ts";

/** The log and snapshot storage of a node. */
export interface Stores {
  readonly storage: LogStorage;
  readonly snapshots?: SnapshotStorage;
}

const aCount = integer(0);
const anEntryKind = oneOf("command", "noop", "configuration", "bootstrap");
const aPromise = rule("a Promise that resolves when the data is on stable storage", isThenable);
const aWriteResult = optional(aPromise);

/** Returns stores that throw a `TypeError` for a result that violates their interface. */
export function checkStores({ storage, snapshots }: Stores): Stores {
  return {
    storage: checkLogStorage(storage),
    ...(snapshots !== undefined && { snapshots: checkSnapshotStorage(snapshots) }),
  };
}

function checkLogStorage(storage: LogStorage): LogStorage {
  return {
    async load(group) {
      const stored = await storage.load(group);
      validateStoredLog(stored);
      return stored;
    },
    append(group, hardState, entries) {
      const appended = storage.append(group, hardState, entries);
      checkArgument("LogStorage.append()", "its result", appended, aWriteResult);
      return appended;
    },
    async read(group, from, to, maxBytes) {
      const entries = await storage.read(group, from, to, maxBytes);
      validateEntries(entries, from, to);
      return entries;
    },
    compact: (group, index) => Promise.resolve(storage.compact(group, index)),
    install(group, hardState, snapshot) {
      const installed = storage.install(group, hardState, snapshot);
      checkArgument("LogStorage.install()", "its result", installed, aWriteResult);
      return installed;
    },
  };
}

function validateStoredLog(stored: StoredLog): void {
  const call = "LogStorage.load()";
  checkArgument(call, "its result", stored, anObject);
  const { hardState, compactedIndex, lastIndex, terms } = stored;
  checkArgument(call, "compactedIndex", compactedIndex, aCount);
  checkArgument(call, "lastIndex", lastIndex, aCount);
  checkArgument(call, "terms", terms, anArray);
  for (const { firstIndex, term } of terms) {
    checkArgument(call, "terms[].firstIndex", firstIndex, aCount);
    checkArgument(call, "terms[].term", term, aCount);
  }
  if (hardState === null || hardState === undefined) return;
  for (const field of ["currentTerm", "votedFor", "commitIndex"] as const)
    checkArgument(call, `hardState.${field}`, hardState[field], aCount);
  const { nonVotingUntilIndex } = hardState;
  checkArgument(call, "hardState.nonVotingUntilIndex", nonVotingUntilIndex, optional(aCount));
}

function validateEntries(entries: readonly Entry[], from: Index, to: Index): void {
  const call = "LogStorage.read()";
  checkArgument(call, "its result", entries, anArray);
  let expectedIndex = from;
  for (const { index, term, kind, data } of entries) {
    checkArgument(call, "an entry's index", index, aCount);
    checkArgument(call, "an entry's term", term, aCount);
    checkArgument(call, "an entry's kind", kind, anEntryKind);
    checkArgument(call, "an entry's data", data, aUint8Array);
    if (index !== expectedIndex) {
      throw new TypeError(
        `${call} returned entry ${index} in place of entry ${expectedIndex}. Return consecutive entries in ascending order, or none if the first was compacted.`,
      );
    }
    // Entries after `to` may be uncommitted, and the node would apply them.
    if (index > to) {
      throw new TypeError(
        `${call} returned entry ${index}, but the requested range ends at entry ${to}. Return only the entries from "from" to "to", inclusive.`,
      );
    }
    expectedIndex++;
  }
}

/**
 * Chunks are copied in both directions. Their producer may reuse its buffer, as a loop around
 * `read()` on a file does, while their consumer still holds them, as a stream does.
 */
function checkSnapshotStorage(storage: SnapshotStorage): SnapshotStorage {
  return {
    async list(group) {
      const snapshots = await storage.list(group);
      validateSnapshots(snapshots);
      return snapshots;
    },
    create: async (group, metadata) => checkWriter(await storage.create(group, metadata)),
    async *read(group, index) {
      for await (const chunk of openChunks("SnapshotStorage.read()", storage.read(group, index)))
        yield new Uint8Array(chunk);
    },
    removeBelow: (group, index) => Promise.resolve(storage.removeBelow(group, index)),
    ...(storage.claim !== undefined && {
      async claim(group, id, initialVoters) {
        const recorded = (await storage.claim?.(group, id, initialVoters)) ?? null;
        checkArgument("SnapshotStorage.claim()", "its result", recorded ?? [], arrayOf(aCount));
        return recorded;
      },
    }),
  };
}

function validateSnapshots(snapshots: readonly SnapshotMetadata[]): void {
  const call = "SnapshotStorage.list()";
  checkArgument(call, "its result", snapshots, anArray);
  for (const { index, term, configuration } of snapshots) {
    checkArgument(call, "a snapshot's index", index, aCount);
    checkArgument(call, "a snapshot's term", term, aCount);
    checkArgument(call, "a snapshot's configuration", configuration, aConfiguration);
  }
}

function checkWriter(writer: SnapshotWriter): SnapshotWriter {
  return {
    write(chunk) {
      // A follower writes the chunks of the application's network.
      const invalid = findBytesError("Each chunk of a snapshot", chunk);
      if (invalid !== null) throw invalid;
      return Promise.resolve(writer.write(new Uint8Array(chunk)));
    },
    commit() {
      // The log is compacted next, and a `commit()` that only ends a stream has stored nothing yet.
      const committed = writer.commit();
      checkArgument("SnapshotWriter.commit()", "its result", committed, aPromise);
      return committed;
    },
    abort: () => Promise.resolve(writer.abort()),
  };
}
