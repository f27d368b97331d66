import type { NodeContext } from "../../context/node-context.ts";
import { getMinFreeBytes, minFreeInodes } from "../../options/min-free-space.ts";
import { getSpace } from "./expect-space.ts";

/** The free space of the file system that contains a path. */
export interface DiskSpace {
  readonly freeBytes: number;
  readonly totalBytes: number;
  /** Null if the file system does not limit the number of files. */
  readonly freeInodes: number | null;
  readonly lacksBytes: boolean;
  readonly lacksInodes: boolean;
}

/**
 * Each folder of the data directory may be on a disk of its own, and any full one stops the node.
 * This class therefore measures the directory and each folder.
 */
export class DiskGauge {
  readonly #context: NodeContext;
  readonly #paths: readonly string[];
  /** The last measurement of each path. */
  readonly #disks = new Map<string, DiskSpace | null>();
  #turn = 0;

  constructor(context: NodeContext, folders: readonly string[]) {
    const { directory } = context.config;
    this.#context = context;
    this.#paths = [directory, ...folders.map((name) => `${directory}/${name}`)];
  }

  /**
   * Returns a disk that is low, if there is one, and otherwise the one with the least free space.
   * Returns null if no size is known.
   * @param isIdle - Each measurement wakes the process, so an idle node measures one path per call,
   *   in turn. If that one is low, it measures the others too, which may be on the same disk.
   */
  async findFullest(isIdle: boolean): Promise<DiskSpace | null> {
    this.#turn = (this.#turn + 1) % this.#paths.length;
    if (!isIdle || isLow(await this.#measure(this.#paths[this.#turn] as string)))
      for (const path of this.#paths) await this.#measure(path);
    let fullest: DiskSpace | null = null;
    for (const disk of this.#disks.values())
      if (disk !== null && (fullest === null || isFuller(disk, fullest))) fullest = disk;
    return fullest;
  }

  /**
   * Returns the first path that was low when it was measured. Folders on one disk take turns at
   * being the fullest while others write to it, and an alarm is logged again if its text changes.
   */
  findLowPath(): string | null {
    return this.#paths.find((path) => isLow(this.#disks.get(path) ?? null)) ?? null;
  }

  async #measure(path: string): Promise<DiskSpace | null> {
    const disk = await measureDisk(this.#context, path);
    this.#disks.set(path, disk);
    return disk;
  }
}

async function measureDisk(context: NodeContext, path: string): Promise<DiskSpace | null> {
  const { config } = context;
  const space = await getSpace(context, path);
  if (space === null) return null;
  const { freeBytes, totalBytes, totalInodes = 0, freeInodes: reported = -1 } = space;
  const freeInodes = totalInodes > 0 && reported >= 0 ? reported : null;
  // A `minFreeBytes` of 0 turns the alarm off, also for inodes.
  const minInodes = config.minFreeBytes === 0 ? 0 : Math.min(minFreeInodes, totalInodes / 10);
  const lacksBytes = freeBytes < getMinFreeBytes(config, totalBytes);
  const lacksInodes = freeInodes !== null && freeInodes < minInodes;
  return { freeBytes, totalBytes, freeInodes, lacksBytes, lacksInodes };
}

const isLow = (disk: DiskSpace | null): boolean =>
  disk !== null && (disk.lacksBytes || disk.lacksInodes);

function isFuller(a: DiskSpace, b: DiskSpace): boolean {
  return isLow(a) === isLow(b) ? a.freeBytes < b.freeBytes : isLow(a);
}
