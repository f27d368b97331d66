import { execFileSync } from "node:child_process";
import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { createTestDirectory } from "@octopii/test-helpers/temporary-directory";
import { expect, it } from "vitest";
import { findProgram } from "../../shared/find-program.ts";
import { findBuildVersion } from "../find-build-version.ts";

function createSource(root: string): string {
  mkdirSync(join(root, "packages/core"), { recursive: true });
  writeFileSync(join(root, "packages/core/package.json"), '{ "version": "1.2.3" }');
  return root;
}

it("adds the commit to the version of every build but the release", ({ skip }) => {
  skip(findProgram("git") === null, "git is not installed.");
  const cwd = createSource(createTestDirectory());
  const author = ["-c", "user.name=test", "-c", "user.email=test@example.com"];
  const git = (...args: string[]) =>
    execFileSync("git", [...author, ...args], { cwd, encoding: "utf8" });
  git("init", "--quiet");
  git("commit", "--allow-empty", "--no-gpg-sign", "--message=test");
  git("tag", "--no-sign", "v1.2.2");
  expect(findBuildVersion(cwd)).toBe(`1.2.3+${git("rev-parse", "HEAD").slice(0, 8)}`);
  git("tag", "--no-sign", "v1.2.3");
  expect(findBuildVersion(cwd)).toBe("1.2.3");
  git("add", "packages");
  expect(findBuildVersion(cwd)).toMatch(/^1\.2\.3\+[\da-f]{8}$/);

  const copy = createSource(join(cwd, "vendor"));
  expect(findBuildVersion(copy)).toBe("1.2.3+unknown");
  expect(findBuildVersion(copy, "#1a2b3c4")).toBe("1.2.3+1a2b3c4");
  const url = `git+https://example.com/octopii.git#${"ab".repeat(20)}`;
  expect(findBuildVersion(copy, url)).toBe("1.2.3+abababab");
});
