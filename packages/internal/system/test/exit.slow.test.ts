import { spawnSync } from "node:child_process";
import { mkdtempSync, readdirSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { expect, onTestFinished, test } from "vitest";

const options = { timeout: 60_000 };

/** Returns the directory that the process has left. */
function runExiter(scenario: string): string {
  const directory = mkdtempSync(`${tmpdir()}/octopii-system-`);
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const args = [`${import.meta.dirname}/support/child/exiter.ts`];
  const { status, stderr } = spawnSync(process.execPath, [...args, directory, scenario], options);
  expect(status, String(stderr)).toBe(scenario === "an uncaught error" ? 1 : 0);
  return directory;
}

test.each(["process.exit()", "an uncaught error", "the end of its work"])(
  "a process releases its lock at %s, and changes no file afterwards",
  options,
  (scenario) => {
    const directory = runExiter(scenario);
    expect(readdirSync(directory)).toEqual(["data"]);
    expect(readFileSync(`${directory}/data`, "utf8")).toBe("early");
  },
);

test.each(["a write is pending", "a removal is pending", "it has another owner"])(
  "an exit leaves the lock if %s",
  options,
  (scenario) => expect(readdirSync(runExiter(scenario))).toContain("lock"),
);
