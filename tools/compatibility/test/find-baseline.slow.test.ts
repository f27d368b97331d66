import { execFileSync } from "node:child_process";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { createTestDirectory } from "@octopii/test-helpers/temporary-directory";
import { beforeEach, expect, it } from "vitest";
import { findBaseline } from "../upgrade/find-baseline.ts";

let root: string;

function git(...args: string[]): string {
  const identity = ["-c", "user.name=a", "-c", "user.email=a@example.com"];
  const options = { cwd: root, env: { PATH: process.env.PATH }, stdio: "pipe" } as const;
  return String(execFileSync("git", [...identity, ...args], options)).trim();
}

function release(tag: string) {
  writeFileSync(join(root, "version"), tag);
  git("add", "version");
  git("commit", "-m", tag);
  git("tag", "-m", tag, tag);
  return { name: tag, commit: git("rev-parse", "HEAD") };
}

beforeEach(() => {
  root = createTestDirectory();
  git("init");
});

it("selects the highest release before HEAD, or that of HEAD once a file has changed", () => {
  const tags = ["v0.9.0", "v0.10.0", "v0.11.0-rc.1", "v0.11.0", "v0.12.0"].map(release);
  git("checkout", "v0.11.0");
  expect(findBaseline(root)).toEqual(tags[1]);
  writeFileSync(join(root, "version"), "changed");
  expect(findBaseline(root)).toEqual(tags[3]);
});

it("refuses a clone that lacks the history", () => {
  release("v0.1.0");
  expect(() => findBaseline(root)).toThrow(/0b86510.* Use a git clone with the whole history/);
  release("v0.2.0");
  git("clone", "--depth=1", pathToFileURL(root).href, "shallow");
  expect(() => findBaseline(join(root, "shallow"))).toThrow("git fetch --unshallow --tags");
});
