import { expect, it } from "vitest";
import { createRow } from "../../../bench/src/row.ts";
import { readText } from "../../shared/files.ts";
import { readRuns, renderFiles } from "../render-results.ts";

it.each(Object.entries(renderFiles(readRuns())))("%s has the committed results", (path, text) => {
  const committed = readText(path);
  expect(committed, "It is stale. Run pnpm -C tools bench:page").toBe(text);
});

it.each([
  ["failover/rolling", { goal: 100 }, "≤ 100 ms"],
  ["shipping-lane/small-files", { goalRatio: 1.3 }, "≤ 1.3×"],
])("marks %s in bold if it meets its goal but loses to the peer", (name, goal, limit) => {
  const peer = { name: "other", value: 50 };
  const row = createRow({ name, unit: "ms", better: "less", samples: [60], peer, ...goal });
  const runs = new Map(readRuns());
  for (const [file, run] of runs)
    runs.set(file, { ...run, rows: run.rows.map((old) => (old.name === name ? row : old)) });
  const files = renderFiles(runs);
  const sides = "| **60 ms** | 50 ms (other) |";
  expect(files["bench/RESULTS.md"]).toContain(`${name} ${sides} 1.2× | Met: ${limit} |`);
  expect(files["docs/benchmarks.md"]).toContain(sides);
});

it("has the worst row that the README describes", () => {
  const losses = [...readRuns().values()]
    .flatMap(({ rows }) => rows)
    .flatMap(({ name, ratio, better }) =>
      ratio === null ? [] : [{ name, factor: better === "more" ? 1 / ratio : ratio }],
    );
  const [worst] = losses.sort((a, b) => b.factor - a.factor);
  const remedy = "Correct the text in README.md and docs/benchmarks.md";
  expect(worst?.name, remedy).toMatch(/^typed\/scan\/command-reads-(dates|nested)$/);
  // The README says "about 65 times".
  expect(worst?.factor, remedy).toBeGreaterThan(55);
  expect(worst?.factor, remedy).toBeLessThan(80);
});

it("shows about as large a share of losses in the README as on the benchmark page", () => {
  const getShareOfLosses = (path: string) => {
    const comparisons = readText(path).match(/^\|.*\d.* \(.+\) \|$/gm) ?? [];
    return comparisons.filter((row) => row.includes("**")).length / comparisons.length;
  };
  const difference = getShareOfLosses("README.md") - getShareOfLosses("docs/benchmarks.md");
  expect(Math.abs(difference), "Choose other readmeNames in page-rows.ts").toBeLessThan(0.15);
});
