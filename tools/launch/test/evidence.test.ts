import { readFileSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, it } from "vitest";
import { repositoryRoot } from "../../shared/root.js";
import { appendSimulationRow, nextSeed, parseSimulationRows } from "../evidence.js";

const document = `# Evidence

| date | commit | profile | seeds | operations | faults | failures | hash | took |
| --- | --- | --- | --- | --- | --- | --- | --- | --- |
| 2026-01-02 | abc | nightly | 1–100 | 21,000 | 4,000 | 0 | ff | |

More.
`;
const row = {
  date: "2026-01-03",
  commit: "def",
  profile: "disks",
  first: 101,
  last: 150,
  operations: 9_000,
  faults: 1,
  failures: 2,
  failedSeeds: [107, 140],
  hash: "ee",
  took: "1.5 min, Node.js 20",
};

describe("the table of simulation runs", () => {
  it("determines the next seed", () => {
    expect(nextSeed(parseSimulationRows(document))).toBe(101);
  });

  it("round-trips an appended row", () => {
    const grown = appendSimulationRow(document, row);
    expect(parseSimulationRows(grown)[1]).toEqual(row);
    expect(grown.endsWith("\n\nMore.\n")).toBe(true);
    expect(nextSeed(parseSimulationRows(grown))).toBe(151);
  });

  it("rejects a document without the table", () => {
    expect(() => parseSimulationRows("# Evidence")).toThrow(/no table/);
  });

  it("lists and explains every failed seed in docs/evidence.md", () => {
    const evidence = readFileSync(join(repositoryRoot, "docs/evidence.md"), "utf8");
    const explained = /^### Failed seeds$(.*?)^## /ms
      .exec(evidence)?.[1]
      ?.match(/\d+/g)
      ?.map(Number);
    for (const { failures, failedSeeds } of parseSimulationRows(evidence)) {
      expect(new Set(failedSeeds).size).toBe(failures);
      expect(explained).toEqual(expect.arrayContaining([...failedSeeds]));
    }
  });

  it("has no overlapping seed ranges in docs/evidence.md", () => {
    const rows = parseSimulationRows(
      readFileSync(join(repositoryRoot, "docs/evidence.md"), "utf8"),
    );
    expect(rows.length).toBeGreaterThan(0);
    for (const { first, last } of rows) expect(last).toBeGreaterThanOrEqual(first);
    for (const one of rows)
      for (const other of rows)
        if (one !== other) expect(one.last < other.first || other.last < one.first).toBe(true);
  });
});
