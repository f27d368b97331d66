// Checks where the templates take their `release` from, in real git repositories.

import { execFileSync } from "node:child_process";
import { cpSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { createSuiteDirectory } from "@octopii/test-helpers/temporary-directory";
import { beforeAll, expect, it } from "vitest";
import { repositoryRoot } from "../../shared/root.ts";
import { run } from "../../shared/run.ts";

const root = createSuiteDirectory();
const [older, newer] = [1_700_000_000, 1_700_000_100];
const example = (path: string) => join(repositoryRoot, "examples", path);
const printReleases = `
  import configure from "./next.config.mts";
  import { readRelease } from "./release.mts";
  process.chdir(import.meta.dirname);
  let starter;
  try { starter = readRelease(); } catch (error) { starter = error.message; }
  const nextjs = Number(configure("phase-production-build").env.STORE_RELEASE);
  console.log(JSON.stringify({ starter, nextjs }));`;

function git(folder: string, args: string[], time = 0): void {
  const options = ["user.name=a", "user.email=a@example.com", "commit.gpgSign=false"];
  execFileSync("git", [...options.flatMap((one) => ["-c", one]), ...args], {
    cwd: join(root, folder),
    env: { PATH: process.env.PATH, GIT_COMMITTER_DATE: `@${time} +0000` },
    stdio: "pipe",
  });
}

async function readReleases(folder: string, sourceTime?: string): Promise<Record<string, unknown>> {
  const env = {
    NODE_ENV: "production",
    SOURCE_DATE_EPOCH: sourceTime,
    GIT_CEILING_DIRECTORIES: root,
  };
  const args = [join(root, folder, "print.mts")];
  const options = { cwd: repositoryRoot, env, timeoutMs: 100_000 };
  const { output } = await run(process.execPath, args, { ...options });
  return JSON.parse(/^\{.*\}$/m.exec(output)?.[0] ?? output);
}

beforeAll(() => {
  cpSync(example("starter/src/release.ts"), join(root, "plain/release.mts"));
  cpSync(example("nextjs/next.config.ts"), join(root, "plain/next.config.mts"));
  writeFileSync(join(root, "plain/print.mts"), printReleases);
  cpSync(join(root, "plain"), join(root, "origin"), { recursive: true });
  git("origin", ["init"]);
  git("origin", ["add", "."]);
  for (const time of [older, newer]) git("origin", ["commit", "--allow-empty", "-m", "a"], time);
  git(".", ["clone", "--depth=1", pathToFileURL(join(root, "origin")).href, "shallow"]);
  git("origin", ["checkout", "HEAD~"]);
});

it("uses the time of the commit, also in a shallow clone and after a rollback", async () => {
  expect(await readReleases("shallow")).toEqual({ starter: newer, nextjs: newer });
  expect(await readReleases("origin")).toEqual({ starter: older, nextjs: older });
});

it("prefers SOURCE_DATE_EPOCH, unless it is the 0 of a reproducible image", async () => {
  expect(await readReleases("shallow", "7")).toEqual({ starter: 7, nextjs: 7 });
  expect(await readReleases("shallow", "0")).toEqual({ starter: newer, nextjs: newer });
});

it("never runs in production without a release", async () => {
  const { starter, nextjs } = await readReleases("plain");
  expect(starter).toContain("This code has no release");
  expect(nextjs).toBeGreaterThan(newer);
});
