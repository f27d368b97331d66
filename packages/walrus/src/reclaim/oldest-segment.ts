import { frameHeaderBytes } from "../format/format.js";
import type { Segment, SegmentTable } from "../state/segment-table.js";
import { stepBytes } from "./rewriter.js";

/** The share of a segment that may be live if the rest is to be had for moving it: that costs little beside what it gives. */
const liveRatio = 1 / 8;

/**
 * Whether moving the little that is live in the oldest segment gives disk back, though the log as a whole has next to no dead bytes: heads and
 * seals are none, and come again only if the move takes a new segment. It cannot go on for ever, since each move leaves fewer segments, or has
 * the next one do so, or takes dead entries away.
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
  // It takes a new segment, which is a gain if the one behind the oldest goes as well, or the oldest is more than its head.
  if (
    next.liveRuns === 0 ||
    oldest.bytes - oldest.frameworkBytes - oldest.liveBytes > segmentBytes / 2
  )
    return true;
  return (
    isNearlyDead(next) &&
    active.frameworkBytes + movedBytes(oldest) + movedBytes(next) <= segmentBytes
  );
}

function isNearlyDead({ bytes, liveBytes }: Segment): boolean {
  return liveBytes <= bytes * liveRatio;
}

/** What the live entries of a segment take when they are moved, with their frames. */
function movedBytes({ liveBytes }: Segment): number {
  return liveBytes + (1 + Math.ceil(liveBytes / stepBytes)) * frameHeaderBytes;
}
