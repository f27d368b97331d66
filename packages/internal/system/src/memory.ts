import { totalmem } from "node:os";
import { getHeapSpaceStatistics, getHeapStatistics } from "node:v8";

interface Usage {
  readonly usedBytes: number;
  readonly limitBytes: number;
}

let limits: { readonly heap: number; readonly resident: number } | undefined;

/** Measures V8's old generation and the resident set, each with the limit that ends the process. */
export function systemMeasureMemory(): { heap: Usage; resident: Usage } {
  limits ??= {
    heap: getOldSpaceLimit(),
    // Without a container limit, the result is undefined, 0 or about 2 ** 64.
    resident: Math.min(process.constrainedMemory() || Number.POSITIVE_INFINITY, totalmem()),
  };
  let usedBytes = 0;
  for (const space of getHeapSpaceStatistics())
    if (!space.space_name.startsWith("new_")) usedBytes += space.space_used_size;
  return {
    heap: { usedBytes, limitBytes: limits.heap },
    resident: { usedBytes: process.memoryUsage.rss(), limitBytes: limits.resident },
  };
}

/** V8's figure includes the young generation, which can be most of a heap that a flag reduced. */
function getOldSpaceLimit(): number {
  const flags = [process.env.NODE_OPTIONS, ...process.execArgv].join(" ");
  const mebibytes = Number(/.*--max[-_]old[-_]space[-_]size=(\d+)/.exec(flags)?.[1]);
  const { heap_size_limit: limit } = getHeapStatistics();
  return mebibytes > 0 ? Math.min(mebibytes * 2 ** 20, limit) : limit;
}
