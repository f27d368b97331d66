import type { NodeId } from "@octopii/interfaces";
import type { Index } from "../types.js";
import type { MatchIndexOf } from "./majority.js";

/** The place where each node stands, by its id: a rack, a building, a region. */
export type Zones = Readonly<Record<NodeId, string>>;

/** Whether `value` is a plain object that gives node ids a name each, two different ones at least. */
export function areZones(value: unknown): value is Zones {
  if (typeof value !== "object" || value === null || Symbol.iterator in value) return false;
  if (new Set(Object.values(value)).size < 2) return false;
  return Object.entries(value).every(
    ([id, zone]) => /^[1-9]\d*$/.test(id) && typeof zone === "string",
  );
}

/**
 * The highest index that is held in two zones; 0 where `holders` stand in fewer than two. One whose zone is not known counts
 * for none. Allocates nothing. Source: the commit groups of raft-rs.
 */
export function twoZonesIndex(
  holders: readonly NodeId[],
  zones: Zones,
  matchIndexOf: MatchIndexOf,
): Index {
  let leadingZone: string | undefined;
  let leadingIndex = -1;
  let otherIndex = 0;
  for (const id of holders) {
    const zone = zones[id];
    if (zone === undefined) continue;
    const index = matchIndexOf(id);
    if (zone !== leadingZone) otherIndex = Math.max(otherIndex, Math.min(index, leadingIndex));
    if (index <= leadingIndex) continue;
    leadingZone = zone;
    leadingIndex = index;
  }
  return otherIndex;
}
