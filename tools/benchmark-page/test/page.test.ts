import { readFileSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, it } from "vitest";
import { createRow, type Row } from "../../../bench/src/row.js";
import type { Run } from "../../../bench/src/run.js";
import { repositoryRoot } from "../../shared/root.js";
import { readRuns } from "../files.js";
import { renderFiles, renderResults } from "../page.js";

function createRun(benchmarks: Run["benchmarks"], busyPercent = 0): Run {
  return {
    date: "2026-01-02",
    commit: "0123456789",
    machine: { cpu: "CPU", cores: 2, memoryBytes: 2 ** 30, platform: "linux x64", busyPercent },
    versions: { node: "v20.19.0", v8: "11" },
    settings: {},
    benchmarks,
  };
}

function compare(
  name: string,
  unit: string,
  ours: number,
  theirs: number,
  goalRatio?: number,
): Row {
  return createRow({
    name,
    unit,
    better: unit === "ms" ? "less" : "more",
    samples: [ours],
    peer: { name: "etcd 3.7, in this run", samples: [theirs] },
    ...(goalRatio !== undefined && { goalRatio }),
  });
}

async function render(...runs: Run[]): Promise<string> {
  return renderResults(new Map(runs.map((run, index) => [`${index}.json`, run])));
}

describe("the benchmark page", () => {
  it("matches the committed results", async () => {
    const files = await renderFiles(readRuns(repositoryRoot));
    const remedy = "is stale. Run pnpm bench:page";
    for (const [path, text] of files)
      expect(readFileSync(join(repositoryRoot, path), "utf8"), `${path} ${remedy}`).toBe(text);
  });

  it("marks losses and missed goals, and omits benchmarks without results", async () => {
    const rows = [
      compare("cluster/tcp/put-256B-1000-in-flight", "calls/s", 4_000, 2_000, 10),
      compare("cluster/quic/put-256B-p50", "ms", 3, 2),
    ];
    const page = await render(createRun({ "cluster-speed": rows }));
    expect(page.split("\n").filter((line) => /^\|.*\d/.test(line))).toEqual([
      "| TCP, put 256 B, 1,000 in flight | 4,000/s | 2,000/s (etcd 3.7) | 2× | **Missed**: ≥ 10× |",
      "| QUIC, put 256 B, 1 in flight, p50 latency | **3 ms** | 2 ms (etcd 3.7) | 1.5× | |",
    ]);
    expect(page).not.toMatch(/Failover|busy machine/);
  });

  it("lists the failed calls of a failover only if there were any", async () => {
    const failed = (event: string, count: number) =>
      createRow({
        name: `failover/${event}-tcp-failed`,
        unit: "calls",
        better: "less",
        samples: [count],
        goal: 0,
      });
    const page = await render(
      createRun({ failover: [failed("sigterm", 0), failed("rolling", 2)] }),
    );
    expect(page.split("\n").filter((line) => line.startsWith("| TCP"))).toEqual([
      "| TCP, rolling restart, failed calls | 2 | | | **Missed**: ≤ 0 |",
    ]);
  });

  it("shows users one table of at most 15 rows, with losses and without goals", async () => {
    const page = (await renderFiles(readRuns(repositoryRoot))).get("docs/benchmarks.md") ?? "";
    const rows = page.split("\n").filter((line) => /^\|.*\d/.test(line));
    expect(rows.length).toBeLessThanOrEqual(15);
    expect(rows).toContainEqual(expect.stringContaining("**"));
    expect(page).not.toMatch(/goal/i);
  });

  it("fails if a result of that table is missing", async () => {
    const runs = new Map(readRuns(repositoryRoot));
    runs.delete("quiet.json");
    await expect(renderFiles(runs)).rejects.toThrow('has no "quiet/');
  });

  it("warns about a run on a busy machine", async () => {
    expect(await render(createRun({}, 90))).toMatch(/busy machine.*`0.json`/);
  });

  it("rejects results that it would hide or show twice", async () => {
    const rows = [compare("rpc/tcp/unary-1MiB", "calls/s", 1, 1)];
    await expect(render(createRun({ other: rows }))).rejects.toThrow('no section shows "other"');
    await expect(render(createRun({ rpc: rows }), createRun({ rpc: rows }))).rejects.toThrow(
      '0.json and 1.json both have "rpc/tcp/unary-1MiB"',
    );
  });
});
