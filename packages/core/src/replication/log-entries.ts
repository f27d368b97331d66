import type { Entry, LogStorage, RaftNode } from "@octopii/raft";
import { decodeEnvelope } from "../protocol/envelope.js";

/**
 * A committed entry, as it stands in a node's log. `noop`: a leader began its term. `membership`: members or their addresses. `session`: one was
 * opened or closed. `skip`: an operator's decision. `malformed`: bytes that no release of ours wrote; every replica refuses them.
 */
export interface LogEntry {
  readonly index: number;
  readonly term: number;
  readonly kind: "command" | "noop" | "membership" | "session" | "skip" | "malformed";
  /** What was proposed; null for the other kinds. To be read, not changed. */
  readonly command: Uint8Array | null;
  /** For a command of a session: entries with the same two numbers are one command that was sent again, and was applied once. Otherwise null. */
  readonly session: { readonly id: number; readonly sequence: number } | null;
  /** For a `skip`: the index of the entry that no replica applies. Otherwise null. */
  readonly skips: number | null;
}

/** How much of the log to read. */
export interface LogEntriesOptions {
  /** The last index wanted. Default: all that is committed here, as far as `maxBytes` allow. */
  readonly to?: number;
  /** About so many bytes of commands, but at least one entry. Default 1 MiB: little enough to hold in memory. */
  readonly maxBytes?: number;
}

const defaultMaxBytes = 1024 * 1024;

/** Reads what is committed, and on stable storage here, from index `from` on; from the first one that is left where `from` was compacted away. */
export async function readCommittedEntries(
  raft: Pick<RaftNode<unknown>, "status">,
  storage: Pick<LogStorage, "read">,
  from: number,
  { to = Number.MAX_SAFE_INTEGER, maxBytes = defaultMaxBytes }: LogEntriesOptions,
): Promise<readonly LogEntry[]> {
  for (const [name, value] of Object.entries({ from, to, maxBytes })) {
    if (!Number.isSafeInteger(value) || value < 1)
      throw new RangeError(`${name} must be a whole number from 1 on, not ${String(value)}.`);
  }
  while (true) {
    const { compactedIndex, commitIndex, durableIndex } = raft.status();
    const first = Math.max(from, compactedIndex + 1);
    const last = Math.min(to, commitIndex, durableIndex);
    if (first > last) return [];
    const entries = await storage.read(0, first, last, maxBytes);
    // None: they were compacted away meanwhile, and the log begins further on.
    if (entries.length > 0) return entries.map(toLogEntry);
  }
}

function toLogEntry({ index, term, kind, data }: Entry): LogEntry {
  const entry = { index, term, command: null, session: null, skips: null };
  if (kind !== "command") return { ...entry, kind: kind === "noop" ? "noop" : "membership" };
  const envelope = decodeEnvelope(data);
  switch (envelope.kind) {
    case "plain":
      return { ...entry, kind: "command", command: envelope.command };
    case "command": {
      const { command, session: id, sequence } = envelope;
      return { ...entry, kind: "command", command, session: { id, sequence } };
    }
    case "open":
    case "close":
      return { ...entry, kind: "session" };
    case "skip":
      return { ...entry, kind: "skip", skips: envelope.index };
    case "malformed":
      return { ...entry, kind: "malformed" };
  }
}
