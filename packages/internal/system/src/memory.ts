import { totalmem } from "node:os";
import { getHeapSpaceStatistics, getHeapStatistics } from "node:v8";
import { resourceLimits } from "node:worker_threads";

interface Usage {
  readonly usedBytes: number;
  readonly limitBytes: number;
}

const mebibyte = 2 ** 20;

let limits: { readonly heap: number; readonly resident: number } | undefined;

/** Measures V8's old generation and the resident set, each with the limit that ends the process. */
export function systemMeasureMemory(): { heap: Usage; resident: Usage } {
  if (limits === undefined) {
    // Without a container limit, the result is undefined, 0 or about 2 ** 64.
    const resident = Math.min(process.constrainedMemory() || Number.POSITIVE_INFINITY, totalmem());
    limits = { heap: getOldSpaceLimit(resident), resident };
  }
  let usedBytes = 0;
  for (const space of getHeapSpaceStatistics())
    if (!space.space_name.startsWith("new_")) usedBytes += space.space_used_size;
  return {
    heap: { usedBytes, limitBytes: limits.heap },
    resident: { usedBytes: process.memoryUsage.rss(), limitBytes: limits.resident },
  };
}

/**
 * V8's figure includes the young generation, which can be most of a small heap. No API reports the
 * old generation's own limit, so this derives it from the settings that size either generation.
 * @param memoryBytes - The memory of the machine or container, to which a percentage refers.
 */
function getOldSpaceLimit(memoryBytes: number): number {
  const { heap_size_limit: limit } = getHeapStatistics();
  // In Node.js, the percentage overrides the size, in whichever order they are given.
  const oldBytes =
    (readFlag("max-old-space-size-percentage") / 100) * memoryBytes ||
    readFlag("max-old-space-size") * mebibyte;
  if (oldBytes > 0) return Math.min(oldBytes, limit);
  // With this flag, V8 shrinks the young generation to a small part of the heap.
  if (readFlag("max-heap-size") > 0) return limit;
  // The young generation has the size of three semi-spaces. Only a worker has resourceLimits.
  const youngMebibytes =
    3 * readFlag("max-semi-space-size") || (resourceLimits.maxYoungGenerationSizeMb ?? 0);
  const remainingBytes = limit - youngMebibytes * mebibyte;
  return remainingBytes > 0 ? remainingBytes : limit;
}

/** Returns the last value of one of the process's numeric flags, or 0 if it is not set. */
function readFlag(name: string): number {
  const flags = [process.env.NODE_OPTIONS, ...process.execArgv].join(" ");
  const pattern = new RegExp(`.*--${name}[= ]+([^ ]+)`);
  return Number(pattern.exec(flags.replaceAll("_", "-").replaceAll('"', ""))?.[1]) || 0;
}
