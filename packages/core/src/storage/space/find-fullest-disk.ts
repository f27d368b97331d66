import { getMinFreeBytes, getSpace, type SpaceSettings } from "./expect-space.js";

/** Far more than a node creates in a round. At most a tenth of the file system's inodes. */
const minFreeInodes = 1_000;

/** The free space of the file system that contains `path`. */
export interface DiskSpace {
  readonly path: string;
  readonly freeBytes: number;
  readonly totalBytes: number;
  /** Null if the file system does not limit the number of files. */
  readonly freeInodes: number | null;
  readonly lacksBytes: boolean;
  readonly lacksInodes: boolean;
}

/**
 * Each folder of the data directory may be on a disk of its own, and any full one stops the node.
 * This returns a disk that is low, if there is one, and otherwise the one with the least free
 * space. Returns null if no size is known.
 */
export async function findFullestDisk(
  context: SpaceSettings,
  folders: readonly string[],
): Promise<DiskSpace | null> {
  const { directory } = context.config;
  let fullest: DiskSpace | null = null;
  for (const path of [directory, ...folders.map((name) => `${directory}/${name}`)]) {
    const disk = await measureDisk(context, path);
    if (disk !== null && (fullest === null || isFuller(disk, fullest))) fullest = disk;
  }
  return fullest;
}

async function measureDisk(context: SpaceSettings, path: string): Promise<DiskSpace | null> {
  const { config } = context;
  const space = await getSpace(context, path);
  if (space === null) return null;
  const { freeBytes, totalBytes, totalInodes = 0, freeInodes: reported = -1 } = space;
  const freeInodes = totalInodes > 0 && reported >= 0 ? reported : null;
  // A `minFreeBytes` of 0 turns the alarm off, also for inodes.
  const minInodes = config.minFreeBytes === 0 ? 0 : Math.min(minFreeInodes, totalInodes / 10);
  const lacksBytes = freeBytes < getMinFreeBytes(config, totalBytes);
  const lacksInodes = freeInodes !== null && freeInodes < minInodes;
  return { path, freeBytes, totalBytes, freeInodes, lacksBytes, lacksInodes };
}

function isFuller(a: DiskSpace, b: DiskSpace): boolean {
  const isLow = a.lacksBytes || a.lacksInodes;
  return isLow === (b.lacksBytes || b.lacksInodes) ? a.freeBytes < b.freeBytes : isLow;
}
