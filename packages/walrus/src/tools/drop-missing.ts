import type { File } from "@octopii/interfaces";
import { FrameKind, RecordType } from "../format/format.js";
import type { Hasher } from "../format/hasher.js";
import { segmentSeed } from "../format/segment-header.js";
import type { LogEnd } from "../recovery/segment-scan.js";
import type { FrameLocation } from "../write/frame-builder.js";
import { FrameBuilder } from "../write/frame-builder.js";
import type { Replay } from "./replay.js";
import type { LostEntries } from "./tail-loss.js";

/**
 * For each topic with missing or unreadable entries, returns the range up to and including the last
 * of them.
 */
export function missingEntries({
  state,
  unreadable,
}: Pick<Replay, "state" | "unreadable">): LostEntries[] {
  const missing: LostEntries[] = [];
  for (const { name, first, completeFrom: wholeFrom } of state.topics()) {
    const corrupt = unreadable.find(({ topic }) => topic === name);
    const next = Math.max(corrupt === undefined ? first : corrupt.index + 1, wholeFrom);
    if (next > first) missing.push({ topic: name, first, next });
  }
  return missing;
}

/**
 * Appends a commit that truncates each topic's front past its missing entries, so that no index is
 * reused. The caller must fsync the file.
 */
export async function dropMissing(
  file: File,
  missing: readonly LostEntries[],
  { state, logId }: Pick<Replay, "state" | "logId">,
  end: LogEnd,
  hasher: Hasher,
): Promise<void> {
  const commit = new FrameBuilder();
  for (const { topic, next } of missing) {
    commit.add(RecordType.truncateFront, state.topic(topic)?.id ?? 0, next, null);
  }
  const location = locateAfter(end, logId ?? new Uint8Array(16), hasher);
  await file.truncate(end.end);
  await file.sync();
  await file.write(commit.finish(FrameKind.commit, location, hasher).buffers, end.end);
}

/** The location of a frame that follows `end`, once everything before it is durable. */
export function locateAfter(
  { segment, end, previous }: LogEnd,
  logId: Uint8Array,
  hasher: Hasher,
): FrameLocation {
  return { seed: segmentSeed(logId, segment, hasher), position: end, previous, durable: end };
}
