import { getHeapStatistics, setFlagsFromString } from "node:v8";
import { systemMeasureMemory } from "@octopii/system";

/** V8 collects anyway once buffers have grown by 64 MiB, so much more would gain nothing. */
const maxHeadroomBytes = 128 * 1024 * 1024;
const checkIntervalMs = 5_000;

/**
 * Returns the `--heap-growing-percent` that lets a heap grow by up to `maxHeadroomBytes`, and up to
 * a quarter of the memory limit. It is a multiple of 100, so that it seldom changes. For a heap
 * that is larger than its headroom it is 0, which lets V8 choose.
 */
export const getGrowingPercent = (heapBytes: number, limitBytes: number): number =>
  100 * Math.floor(Math.min(maxHeadroomBytes, limitBytes / 4) / heapBytes);

/**
 * V8 counts new buffers as growth of the heap. A node's heap is usually small, so large values
 * would start a full garbage collection every 10 to 20 MB. `--initial-old-space-size` would prevent
 * that, but it has no effect in a running process.
 */
export function keepHeapHeadroom(): void {
  const isSet = process.execArgv.some((flag) => /^--heap.growing.percent/.test(flag));
  if (isSet || process.versions.bun !== undefined) return;
  const { heap, resident } = systemMeasureMemory();
  const limitBytes = Math.min(heap.limitBytes, resident.limitBytes);
  let current = 0;
  const update = (): void => {
    const percent = getGrowingPercent(getHeapStatistics().used_heap_size, limitBytes);
    if (percent !== current) setFlagsFromString(`--heap-growing-percent=${percent}`);
    current = percent;
  };
  update();
  setInterval(update, checkIntervalMs).unref();
}
