import {
  isTemporaryName,
  repairMarkerName,
  segmentNumber,
  shutdownMarkerName,
} from "../format/format.js";

/** The files of a log in its directory. */
export interface DirectoryContents {
  readonly segments: readonly number[];
  readonly temporaries: readonly string[];
  /** Whether the clean shutdown marker exists. */
  readonly hasShutdownMarker: boolean;
  /** Whether the repair marker exists. */
  readonly hasRepairMarker: boolean;
}

/** Classifies the file names in a directory. Ignores unrelated files. */
export function classifyFiles(names: readonly string[]): DirectoryContents {
  const segments = names.map(segmentNumber).filter((number) => number !== null);
  return {
    segments: segments.sort((a, b) => a - b),
    temporaries: names.filter(isTemporaryName),
    hasShutdownMarker: names.includes(shutdownMarkerName),
    hasRepairMarker: names.includes(repairMarkerName),
  };
}
