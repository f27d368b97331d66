import { totalmem } from "node:os";
import { expect, it, onTestFinished, vi } from "vitest";

it("measures the heap against the last --max-old-space-size, and the resident set", async () => {
  // The module reads the limits once.
  vi.resetModules();
  const { systemMeasureMemory } = await import("../src/memory.ts");
  vi.stubEnv("NODE_OPTIONS", "--max-old-space-size=32 --max_old_space_size=64");
  const { execArgv } = process;
  process.execArgv = [];
  onTestFinished(() => {
    process.execArgv = execArgv;
    vi.unstubAllEnvs();
  });
  const { heap, resident } = systemMeasureMemory();
  expect(heap.limitBytes).toBe(64 * 2 ** 20);
  expect(heap.usedBytes).toBeGreaterThan(0);
  expect(resident.usedBytes).toBeGreaterThan(0);
  expect(resident.limitBytes).toBeGreaterThan(resident.usedBytes);
  expect(resident.limitBytes).toBeLessThanOrEqual(totalmem());
});
