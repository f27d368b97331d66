import { getHeapStatistics, setFlagsFromString } from "node:v8";

/** V8 collects anyway once buffers have grown by 64 MiB, so much more would gain nothing. */
const headroomBytes = 128 * 1024 * 1024;
const checkIntervalMs = 5_000;

/**
 * Returns the `--heap-growing-percent` that lets a heap grow by about `headroomBytes`. It is a
 * multiple of 100, so that it seldom changes. For a larger heap it is 0, which lets V8 choose.
 */
export const getGrowingPercent = (heapBytes: number): number =>
  100 * Math.floor(headroomBytes / heapBytes);

/**
 * V8 counts new buffers as growth of the heap. A node's heap is usually small, so large values
 * would start a full garbage collection every 10 to 20 MB. `--initial-old-space-size` would prevent
 * that, but it has no effect in a running process.
 */
export function keepHeapHeadroom(): void {
  const isSet = process.execArgv.some((flag) => /^--heap.growing.percent/.test(flag));
  if (isSet || process.versions.bun !== undefined) return;
  let current = 0;
  const update = (): void => {
    const percent = getGrowingPercent(getHeapStatistics().used_heap_size);
    if (percent !== current) setFlagsFromString(`--heap-growing-percent=${percent}`);
    current = percent;
  };
  update();
  setInterval(update, checkIntervalMs).unref();
}
