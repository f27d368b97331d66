import { readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, it } from "vitest";
import { repositoryRoot } from "../../shared/root.js";
import { readRuns, renderFiles } from "../render-results.js";

it.each(Object.entries(renderFiles(readRuns())))("%s has the committed results", (path, text) => {
  const committed = readFileSync(join(repositoryRoot, path), "utf8");
  expect(committed, "It is stale. Run pnpm bench:page").toBe(text);
});

it("has the worst row that the README describes", () => {
  const losses = [...readRuns().values()]
    .flatMap(({ rows }) => rows)
    .flatMap(({ name, ratio, better }) =>
      ratio === null ? [] : [{ name, factor: better === "more" ? 1 / ratio : ratio }],
    );
  const [worst] = losses.sort((a, b) => b.factor - a.factor);
  const remedy = "Correct the text in README.md and docs/benchmarks.md";
  expect(worst?.name, remedy).toBe("typed/scan/command-reads-dates");
  // The README says "dozens of times".
  expect(worst?.factor, remedy).toBeGreaterThan(24);
  expect(worst?.factor, remedy).toBeLessThan(120);
});
