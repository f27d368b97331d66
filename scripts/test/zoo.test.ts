import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it, vi } from "vitest";
import { patched, stale } from "../zoo/breed.js";
import { bugs } from "../zoo/bugs.js";
import { search } from "../zoo/hunt.js";

it("plants bugs that fit the sources as they are, each under a name of its own", () => {
  expect(bugs.flatMap((bug) => stale(bug).map(({ file }) => `${bug.name}: ${file}`))).toEqual([]);
  expect(new Set(bugs.map(({ name }) => name)).size).toBe(bugs.length);
  expect(bugs.length).toBeGreaterThanOrEqual(40);
  expect(new Set(bugs.map(({ home }) => home))).toEqual(
    new Set(["raft", "walrus", "core", "rpc", "lane"]),
  );
});

it("plants no bug where it does not fit", () => {
  const patch = { file: "f.ts", find: "a", replace: "$&b" };
  expect(patched("xay", [patch])).toBe("x$&by");
  expect(() => patched("aa", [patch])).toThrow(/exactly once in f.ts/);
  expect(() => patched("", [patch])).toThrow(/exactly once/);
});

it("takes no seed for a catch that fails without the bug, too", { timeout: 60_000 }, async () => {
  const directory = mkdtempSync(join(tmpdir(), "octopii-zoo-"));
  const said = vi.spyOn(process.stderr, "write").mockImplementation(() => true);
  /** A simulator whose `seeds` fail. */
  const program = (name: string, seeds: readonly number[]): string => {
    const path = join(directory, `${name}.mjs`);
    const lines = [
      'import { writeFileSync } from "node:fs";',
      "const of = (name) => process.argv[process.argv.indexOf(name) + 1];",
      'const [start, count] = [Number(of("--start")), Number(of("--seeds"))];',
      `const failures = ${JSON.stringify(seeds)}.filter((seed) => seed >= start && seed < start + count).slice(0, 1);`,
      'writeFileSync(of("--json"), JSON.stringify({ failures: failures.map((seed) => ({ seed, oracle: "commit" })) }));',
    ];
    writeFileSync(path, lines.join("\n"));
    return path;
  };
  try {
    const options = { seeds: 10, start: 1, workers: 1, timeLimitMs: 30_000 };
    const control = program("control", [3, 7]);
    expect(await search(program("bug", [3, 5]), control, "swarm", options)).toEqual({
      seed: 5,
      oracle: "commit",
    });
    expect(await search(program("harmless", [3, 7]), control, "swarm", options)).toBeNull();
    expect(said).toHaveBeenCalledWith("seed 3 of swarm fails without any bug, too: commit\n");
  } finally {
    said.mockRestore();
    rmSync(directory, { recursive: true, force: true });
  }
});
