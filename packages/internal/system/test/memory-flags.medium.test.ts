import { execFileSync } from "node:child_process";
import { totalmem } from "node:os";
import { expect, it } from "vitest";

const memoryBytes = Math.min(process.constrainedMemory() || Number.POSITIVE_INFINITY, totalmem());
const percent = (100 * 160 * 2 ** 20) / memoryBytes;
const source = JSON.stringify(new URL("../src/memory.ts", import.meta.url));
const printLimit = `import(${source}).then((memory) =>
  console.log(String(memory.systemMeasureMemory().heap.limitBytes)))`;

function readLimitMebibytes(flags: readonly string[], NODE_OPTIONS = "", program = printLimit) {
  const options = { env: { ...process.env, NODE_OPTIONS }, encoding: "utf8" } as const;
  const output = execFileSync(process.execPath, [...flags, "--eval", program], options);
  return Math.round(Number(output) / 2 ** 20);
}

it.each([
  ["a percentage", [`--max-old-space-size-percentage=${percent}`], ""],
  ["a percentage as the next argument", ["--max_old_space_size_percentage", `${percent}`], ""],
  [
    "a percentage that overrides a size",
    ["--max-old-space-size=64"],
    `--max-old-space-size-percentage="${percent}"`,
  ],
  ["a limit for the whole heap", ["--max-heap-size=160"], ""],
])("finds the heap's limit from %s", (_title, flags, variable) => {
  expect(readLimitMebibytes(flags, variable)).toBe(160);
});

it("does not count a larger young generation", () => {
  const [small, large] = [16, 512].map((size) =>
    readLimitMebibytes([`--max-semi-space-size=${size}`]),
  );
  expect(large).toBe(small);
});

it("finds the heap's limit from a worker's resourceLimits", () => {
  const program = `new worker_threads.Worker(${JSON.stringify(printLimit)},
    { eval: true, resourceLimits: { maxOldGenerationSizeMb: 160 } })`;
  expect(readLimitMebibytes([], "", program)).toBe(160);
});
