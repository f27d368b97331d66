import { spawnSync } from "node:child_process";
import { mkdtempSync, readdirSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { basename } from "node:path";
import { expect, it, onTestFinished } from "vitest";

const options = { timeout: 120_000 };

it.each([
  { state: "closed", warns: false, isLocked: false },
  { state: "idle", warns: true, isLocked: false },
  { state: "committing", warns: true, isLocked: true },
])("exits while $state (warning: $warns, locked: $isLocked)", options, (expected) => {
  const directory = mkdtempSync(`${tmpdir()}/octopii-exit-`);
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const args = [`${import.meta.dirname}/exiting-node.ts`, directory];
  const { status, stderr } = spawnSync(process.execPath, [...args, expected.state], options);
  expect(status, String(stderr)).toBe(0);
  expect(stderr.includes("exited with node 1 open")).toBe(expected.warns);
  const paths = readdirSync(directory, { recursive: true, encoding: "utf8" });
  expect(paths.some((path) => basename(path) === "lock")).toBe(expected.isLocked);
});
