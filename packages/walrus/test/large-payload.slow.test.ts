import { execFile } from "node:child_process";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import { expect, test } from "vitest";

const mib = 2 ** 20;
const gib = 2 ** 30;

test("copies a 1 GiB payload once to write it and to read it, and not to recover it", {
  timeout: 300_000,
}, async () => {
  const directory = await mkdtemp(`${tmpdir()}/octopii-walrus-`);
  try {
    const script = fileURLToPath(new URL("./support/child/large-payload.ts", import.meta.url));
    const run = async (step: "write" | "read"): Promise<Record<string, number>> => {
      const args = ["--conditions=octopii-source", script, directory, `${gib}`, step];
      const { stdout } = await promisify(execFile)(process.execPath, args);
      return JSON.parse(stdout);
    };
    const writer = await run("write");
    expect((writer.written ?? Number.NaN) - (writer.before ?? 0)).toBeLessThan(gib + 64 * mib);
    const { before, recovered, read, isSame } = await run("read");
    expect(isSame).toBe(true);
    expect(before, "the caller holds it").toBeGreaterThan(gib);
    expect((recovered ?? Number.NaN) - (before ?? 0), "opening").toBeLessThan(64 * mib);
    expect((read ?? Number.NaN) - (before ?? 0), "reading").toBeLessThan(gib + 64 * mib);
  } finally {
    await rm(directory, { recursive: true, force: true });
  }
});
