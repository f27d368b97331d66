import { readFileSync } from "node:fs";
import { join } from "node:path";
import { createSuiteDirectory } from "@octopii/test-helpers/temporary-directory";
import { afterEach, expect, it, vi } from "vitest";
import { readText } from "../../shared/files.ts";
import type { Arguments } from "../arguments.ts";
import { runMany } from "../run-many.ts";

const directory = createSuiteDirectory();
afterEach(() => void vi.restoreAllMocks());

it("times out seeds that hang in a worker, in a rerun or while being traced", async () => {
  const json = join(directory, "verdict.json");
  const options: Arguments = {
    help: false,
    seeds: 4,
    start: 1,
    profile: "swarm",
    minutes: 1,
    workers: 2,
    repeat: 4,
    seedLimitMs: 3_000,
    untilFailure: false,
    shrinkSeconds: 0,
    json,
    report: join(directory, "report"),
    seed: null,
    plan: {},
    trace: null,
    view: null,
    history: null,
  };
  const output: string[] = [];
  vi.spyOn(process.stderr, "write").mockImplementation((text) => output.push(String(text)) > 0);
  vi.spyOn(process.stdout, "write").mockImplementation(() => true);
  expect(await runMany(options, new URL("./hanging-program.mjs", import.meta.url))).toBe(false);
  vi.restoreAllMocks();
  expect(JSON.parse(readFileSync(json, "utf8")).failures).toEqual(
    // On a busy machine, other seeds may time out too.
    expect.arrayContaining([
      { seed: 2, oracle: "watchdog", message: "no result after 3 s" },
      { seed: 3, oracle: "watchdog", message: "no result after 3 s in another process" },
      { seed: 4, oracle: "commit", message: "commit: lost" },
    ]),
  );
  expect(output.join("")).toContain("no trace written: no result after 3 s");
  const readReport = (name: string): unknown =>
    JSON.parse(readText(directory, "report", `${name}.json`));
  expect(readReport("seed-2-watchdog")).toMatchObject({
    seed: 2,
    configuration: { nodes: expect.any(Number) },
    shrunk: null,
  });
});
