import { spawnSync } from "node:child_process";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { expect, it, onTestFinished } from "vitest";

const options = { timeout: 120_000 };

it.each(["before", "after"])("names a second lmdb that loads %s a read", options, (moment) => {
  const directory = mkdtempSync(`${tmpdir()}/octopii-second-copy-`);
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const args = [`${import.meta.dirname}/second-copy.ts`, directory, moment];
  const { stdout, stderr, signal } = spawnSync(process.execPath, args, options);
  expect(String(stdout), `${signal} ${String(stderr)}`).toContain(
    "a second copy of the package lmdb",
  );
});
