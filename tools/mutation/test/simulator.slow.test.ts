import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { createTestDirectory } from "@octopii/test-helpers/temporary-directory";
import { expect, it, onTestFinished, vi } from "vitest";
import { findFailingSeed } from "../simulator.ts";

it("ignores a seed that also fails in the control run", async () => {
  const directory = createTestDirectory();
  const stderr = vi.spyOn(process.stderr, "write").mockImplementation(() => true);
  onTestFinished(() => stderr.mockRestore());
  /** Writes a fake simulator in which the given seeds fail. */
  const createProgram = (name: string, seeds: readonly number[]): string => {
    const path = join(directory, `${name}.mjs`);
    writeFileSync(
      path,
      `import { writeFileSync } from "node:fs";
      const option = (name) => process.argv[process.argv.indexOf(name) + 1];
      const [start, count] = [Number(option("--start")), Number(option("--seeds"))];
      const seed = ${JSON.stringify(seeds)}.find((seed) => seed >= start && seed < start + count);
      const failures = seed === undefined ? [] : [{ seed, oracle: "commit" }];
      writeFileSync(option("--json"), JSON.stringify({ failures }));`,
    );
    return path;
  };
  const control = createProgram("control", [3, 7]);
  const search = (program: string) =>
    findFailingSeed(program, control, "swarm", { start: 1, seeds: 10 });
  expect(await search(createProgram("bug", [3, 5]))).toEqual({ seed: 5, oracle: "commit" });
  expect(await search(createProgram("harmless", [3, 7]))).toBeNull();
  expect(stderr).toHaveBeenCalledWith("Seed 3 of swarm also fails without a mutant: commit\n");
});
