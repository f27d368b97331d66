import { readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, it } from "vitest";
import { repositoryRoot } from "../../shared/root.js";
import { readRuns, renderResults } from "../render-results.js";

const read = (path: string) => readFileSync(join(repositoryRoot, path), "utf8");
const results = renderResults(readRuns());

it("has a table that matches the committed results", () => {
  expect(read("bench/RESULTS.md"), "It is stale. Run pnpm bench:page").toBe(results);
});

it("quotes only measured comparisons on the benchmark page, with their losses in bold", () => {
  const page = read("docs/benchmarks.md").replaceAll(/\s+/g, " ");
  const comparison = /((?:\*\*)?\d[\d.,]* ?[\w/%]+(?:\*\*)?) (?:\||against) (\d[^(|]+\(.+?\))/g;
  const quoted = [...page.matchAll(comparison)].map(([, ours, peer]) => `| ${ours} | ${peer} |`);
  expect(quoted.length).toBeGreaterThan(15);
  expect(quoted.filter((cells) => !results.includes(cells))).toEqual([]);
});
