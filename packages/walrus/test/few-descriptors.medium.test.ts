import { execFile } from "node:child_process";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import { expect, test } from "vitest";

test("reports EMFILE, keeps acknowledged entries and recovers once descriptors are free", {
  timeout: 60_000,
}, async ({ skip }) => {
  skip(process.platform === "win32", "Windows has no ulimit.");
  const directory = await mkdtemp(`${tmpdir()}/octopii-walrus-`);
  try {
    const script = fileURLToPath(new URL("./support/child/few-descriptors.ts", import.meta.url));
    const limited = 'ulimit -n 256 && exec "$0" --conditions=octopii-source "$1" "$2"';
    const { stdout } = await promisify(execFile)("sh", [
      "-c",
      limited,
      process.execPath,
      script,
      directory,
    ]);
    const { read, segments, written, acknowledged, found, next, withoutRolling } = JSON.parse(
      stdout,
    ) as Record<string, number>;
    const failure = { code: "OCTOPII_WALRUS_IO_FAILED", cause: "EMFILE" };
    expect([read, written]).toEqual([failure, failure]);
    expect(segments).toBeGreaterThan(4);
    expect(withoutRolling).toBe(11);
    expect(found).toBe(acknowledged);
    expect(next).toBe((acknowledged ?? 0) + 1);
  } finally {
    await rm(directory, { recursive: true, force: true });
  }
});
