import { execFile } from "node:child_process";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import { expect, test } from "vitest";

const mib = 2 ** 20;
const gib = 2 ** 30;

test("writes, recovers and reads a 1 GiB payload without an extra copy", {
  timeout: 300_000,
}, async () => {
  const directory = await mkdtemp(`${tmpdir()}/octopii-walrus-`);
  try {
    const script = fileURLToPath(new URL("./support/child/large-payload.ts", import.meta.url));
    const env = {
      ...process.env,
      TSX_TSCONFIG_PATH: fileURLToPath(new URL("../../../tsconfig.sources.json", import.meta.url)),
    };
    const { stdout } = await promisify(execFile)(
      process.execPath,
      ["--import", "tsx", script, directory, `${gib}`],
      { env },
    );
    const { before, written, recovered, read, isSame } = JSON.parse(stdout) as Record<
      string,
      number
    >;
    expect(isSame).toBe(true);
    expect(before, "the caller holds it").toBeGreaterThan(gib);
    expect((written ?? Number.NaN) - (before ?? 0), "writing").toBeLessThan(64 * mib);
    expect((recovered ?? Number.NaN) - (before ?? 0), "opening").toBeLessThan(64 * mib);
    expect((read ?? Number.NaN) - (before ?? 0), "reading").toBeLessThan(gib + 64 * mib);
  } finally {
    await rm(directory, { recursive: true, force: true });
  }
});
