import { mkdtempSync, readdirSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { afterEach, beforeEach, describe, expect, it, vi } from "vitest";
import { withTemporaryDirectory } from "../src/data/replace-file.ts";

describe("the temporary directory of a command", () => {
  let volume: string;
  const findParent = async () =>
    withTemporaryDirectory("test", new AbortController().signal, async (path) => dirname(path));

  function removeSystemDirectory(): void {
    vi.stubEnv("TMPDIR", undefined);
    for (const name of ["TMP", "TEMP"]) vi.stubEnv(name, join(volume, "missing"));
  }

  beforeEach(() => {
    volume = mkdtempSync(join(tmpdir(), "octopii-volume-"));
    vi.stubEnv("OCTOPII_DIRECTORY", join(volume, "data"));
  });
  afterEach(() => {
    vi.unstubAllEnvs();
    rmSync(volume, { recursive: true });
  });

  it("stays off the node's volume if the system's directory is writable", async () => {
    expect(await findParent()).toBe(tmpdir());
  });

  it("falls back to the parent of the data directory, and leaves nothing there", async () => {
    removeSystemDirectory();
    expect(await findParent()).toBe(volume);
    expect(readdirSync(volume)).toEqual([]);
  });

  it("reports a wrong TMPDIR instead of filling the node's volume", async () => {
    removeSystemDirectory();
    vi.stubEnv("TMPDIR", join(volume, "missing"));
    await expect(findParent()).rejects.toThrow(/ENOENT.*missing.*to a writable directory/);
  });
});
