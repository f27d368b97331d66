import { frameHeaderBytes } from "../format/format.js";
import type { Segment, SegmentTable } from "../state/segment-table.js";
import { stepBytes } from "./rewriter.js";

/** A segment with at most this live fraction is cheap to rewrite relative to the space it frees. */
const liveRatio = 1 / 8;

/**
 * Whether rewriting the few live entries of the oldest segment frees space, even though the log has
 * almost no dead bytes. Checkpoints and seals do not count as dead, yet they recur only if the
 * rewrite starts a new segment. The process terminates: each rewrite reduces the segment count,
 * lets the next rewrite do so, or removes dead entries.
 */
export function isOldestWorthMoving(segments: SegmentTable, segmentBytes: number): boolean {
  const [oldest, next, active] = [
    segments.get(segments.first),
    segments.get(segments.first + 1),
    segments.get(segments.last),
  ];
  if (oldest === undefined || next === undefined || active === undefined || !isNearlyDead(oldest))
    return false;
  if (active.bytes + movedBytes(oldest) <= segmentBytes) return true;
  // The rewrite needs a new segment. That pays off if the second-oldest segment goes too, or if the
  // oldest is more than half dead entries.
  if (
    next.liveRuns === 0 ||
    oldest.bytes - oldest.overheadBytes - oldest.liveBytes > segmentBytes / 2
  )
    return true;
  return (
    isNearlyDead(next) &&
    active.overheadBytes + movedBytes(oldest) + movedBytes(next) <= segmentBytes
  );
}

function isNearlyDead({ bytes, liveBytes }: Segment): boolean {
  return liveBytes <= bytes * liveRatio;
}

/** The size of a segment's live entries after a rewrite, including frame headers. */
function movedBytes({ liveBytes }: Segment): number {
  return liveBytes + (1 + Math.ceil(liveBytes / stepBytes)) * frameHeaderBytes;
}
