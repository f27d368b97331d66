import { readdirSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { createTestDirectory } from "@octopii/test-helpers/temporary-directory";
import { describe, expect, it } from "vitest";
import {
  checksumsFile,
  fixturesDirectory,
  hashFiles,
  readChecksums,
  readFiles,
  recordRelease,
} from "../fixture.ts";
import { formats, wireFormats } from "../formats.ts";

/** These cannot run beside the current code, so their messages do not matter to it. */
const distantReleases = ["f45181ee", "7c840acd", "8f3eeb45", "7c2178c4"];
const checksums = readChecksums();

it.each(Object.entries(checksums))("has the recorded bytes in %s", (folder, checksum) => {
  const remedy = "A fixture never changes. Restore it, and make the code read it";
  expect(hashFiles(join(fixturesDirectory, folder)), remedy).toBe(checksum);
});

const releases = Object.keys(checksums).filter((folder) => folder !== "refused");

describe.each(releases)("the fixtures of %s", (commit) => {
  const directory = join(fixturesDirectory, commit);
  const names = readdirSync(directory).filter(
    (name) => !(distantReleases.includes(commit) && name in wireFormats),
  );

  it.each(names)("reads %s", async (name) => {
    await expect(formats[name]?.verify(readFiles(join(directory, name)))).resolves.toBeUndefined();
  });
});

it("refuses the commands of a client of 7c2178c4, and names the remedy", async () => {
  const recorded = readFiles(join(fixturesDirectory, "7c2178c4/core-client"));
  await expect(formats["core-client"]?.verify(recorded)).rejects.toMatchObject({
    outcome: "failed",
    message: expect.stringContaining("Upgrade Octopii on the client"),
  });
});

it("has a checksum for each folder, and keeps the folders of earlier releases", () => {
  const commits = Object.keys(checksums);
  expect(readdirSync(fixturesDirectory).sort()).toEqual([...commits, checksumsFile].sort());
  const recent = ["f1af78e2", "9dff9d18", "140815ae"];
  expect(commits).toEqual(expect.arrayContaining([...distantReleases, ...recent]));
});

it("records a commit once, with its checksum", async () => {
  const root = createTestDirectory({ [checksumsFile]: "{}" });
  const record = (byte: number) => {
    const files = new Map([["file", Uint8Array.of(byte)]]);
    return recordRelease(
      "abc",
      { one: { record: async () => files, verify: async () => undefined } },
      root,
    );
  };
  await record(1);
  await expect(record(2)).rejects.toThrow(/never change/);
  expect(readChecksums(root)).toEqual({ abc: hashFiles(join(root, "abc")) });
  writeFileSync(join(root, "abc/one/file"), Uint8Array.of(2));
  expect(readChecksums(root).abc).not.toBe(hashFiles(join(root, "abc")));
  rmSync(join(root, "abc"), { recursive: true });
  await expect(record(2)).rejects.toThrow(/never change/);
});
