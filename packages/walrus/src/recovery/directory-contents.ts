import { isTemporaryName, markName, repairMarkerName, segmentNumber } from "../format/format.js";

/** The names in a log's directory that matter. */
export interface DirectoryContents {
  readonly segments: readonly number[];
  readonly temporaries: readonly string[];
  /** Whether the mark of a clean close is there. */
  readonly marked: boolean;
  /** Whether the mark of a repair that lost something is there. */
  readonly repaired: boolean;
}

/** Sorts the names in a directory. Others than ours are left alone. */
export function sortNames(names: readonly string[]): DirectoryContents {
  const segments = names.map(segmentNumber).filter((number) => number !== null);
  return {
    segments: segments.sort((a, b) => a - b),
    temporaries: names.filter(isTemporaryName),
    marked: names.includes(markName),
    repaired: names.includes(repairMarkerName),
  };
}
