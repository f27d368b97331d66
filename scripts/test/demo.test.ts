import { execFileSync } from "node:child_process";
import { mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, describe, expect, it } from "vitest";
import { compareNode } from "../demo/compare-node.js";
import { formatNumber } from "../demo/progress.js";
import { readTrackedFiles } from "../demo/tracked-files.js";

const bytes = (text: string): Uint8Array => new TextEncoder().encode(text);
const files = ["a", "b", "c"].map((path) => ({ path, bytes: bytes(`text of ${path}`) }));
const { signal } = new AbortController();

/** Returns a key-value reader that contains exactly `entries`. */
function createFakeNode(entries: readonly (readonly [key: string, value: Uint8Array])[]) {
  const values = new Map(entries);
  return {
    keys: () => Promise.resolve([...values.keys()].sort()),
    get: (key: string) => Promise.resolve(values.get(key) ?? null),
  };
}

describe("compareNode", () => {
  it("reports no difference for identical files", async () => {
    const kv = createFakeNode(files.map(({ path, bytes: value }) => [path, value]));
    expect(await compareNode(files, kv, 1, signal)).toEqual({ compared: 3, differences: [] });
  });

  it("reports missing, modified and unexpected keys", async () => {
    const kv = createFakeNode([
      ["a", bytes("text of a")],
      ["b", bytes("text of B")],
      ["d", bytes("stray")],
    ]);
    const { compared, differences } = await compareNode(files, kv, 2, signal);
    expect(compared).toBe(3);
    expect([...differences].sort()).toEqual([
      "node 2 has d, which was never stored",
      "node 2 has different bytes in b",
      "node 2 has no c",
    ]);
  });

  it("distinguishes an empty file from a missing one", async () => {
    const empty = [{ path: "empty", bytes: new Uint8Array(0) }];
    expect(
      (await compareNode(empty, createFakeNode([["empty", new Uint8Array(0)]]), 1, signal))
        .differences,
    ).toEqual([]);
    expect((await compareNode(empty, createFakeNode([]), 1, signal)).differences).toEqual([
      "node 1 has no empty",
    ]);
  });
});

describe("readTrackedFiles", () => {
  const root = mkdtempSync(join(tmpdir(), "octopii-tracked-"));
  afterAll(() => rmSync(root, { recursive: true, force: true }));

  it("reads tracked files from the working tree, and links as their targets", () => {
    const git = (...args: string[]): Buffer => execFileSync("git", args, { cwd: root });
    git("init", "--quiet");
    mkdirSync(join(root, "folder"));
    writeFileSync(join(root, "folder", "näme with blanks"), "one");
    writeFileSync(join(root, "deleted"), "two");
    writeFileSync(join(root, "empty"), "");
    symlinkSync("folder", join(root, "link"));
    git("add", ".");
    writeFileSync(join(root, "untracked"), "three");
    rmSync(join(root, "deleted"));
    const found = readTrackedFiles(root).map(({ path, bytes: content }) => [
      path,
      Buffer.from(content).toString("utf8"),
    ]);
    expect(found).toEqual([
      ["empty", ""],
      ["folder/näme with blanks", "one"],
      ["link", "folder"],
    ]);
  });
});

describe("formatNumber", () => {
  it.each([
    [0, "0"],
    [999, "999"],
    [1_000, "1,000"],
    [12_345_678.4, "12,345,678"],
  ])("formats %d as %s", (value, text) => expect(formatNumber(value)).toBe(text));
});
