import { spawnSync } from "node:child_process";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { afterEach, beforeEach, expect, test } from "vitest";
import { openWalrus, type WalrusOptions } from "../src/index.ts";
import { describeLog, payload } from "./support/model.ts";

let directory: string;
beforeEach(async () => {
  directory = await mkdtemp(`${tmpdir()}/octopii-walrus-`);
});
afterEach(() => rm(directory, { recursive: true, force: true }));

/** Appends until a write fails. */
async function fillDisk(options: WalrusOptions): Promise<{ next: number; failure: unknown }> {
  const log = await openWalrus(options);
  let failure: unknown = null;
  while (failure === null)
    await log.append("a", payload("x", 20_000)).catch((error: unknown) => (failure = error));
  const { next } = log.bounds("a");
  await log.close();
  return { next, failure };
}

test("reports a full disk, keeps acknowledged entries and recovers once there is space", {
  timeout: 60_000,
}, async () => {
  const mounted = spawnSync(
    "mount",
    ["-t", "tmpfs", "-o", "size=3m", "octopii-walrus", directory],
    { encoding: "utf8" },
  );
  const isMounted = mounted.status === 0;
  if (!isMounted)
    process.stderr.write(
      `Using maxDiskBytes instead of a full disk, because mount failed: ${mounted.error?.message ?? mounted.stderr}\n`,
    );
  try {
    const options = {
      directory: `${directory}/log`,
      segmentBytes: 256 * 1024,
      ...(isMounted ? {} : { maxDiskBytes: 1024 * 1024 }),
    };
    const { next, failure } = await fillDisk(options);
    const expected = isMounted
      ? { code: "OCTOPII_WALRUS_IO_FAILED", cause: { code: "ENOSPC" } }
      : { code: "OCTOPII_WALRUS_FULL" };
    expect(failure).toMatchObject(expected);
    const log = await openWalrus(options).catch((error: unknown) => error);
    if (isMounted && log instanceof Error) spawnSync("mount", ["-o", "remount,size=4m", directory]);
    const reopened =
      log instanceof Error
        ? await openWalrus(options)
        : (log as Awaited<ReturnType<typeof openWalrus>>);
    expect(reopened.bounds("a").next).toBeGreaterThanOrEqual(next - 1);
    await reopened.truncateFront("a", reopened.bounds("a").next - 1).catch(() => undefined);
    if (isMounted) spawnSync("mount", ["-o", "remount,size=8m", directory]);
    await reopened.close();
    const again = await openWalrus(options);
    await again.truncateFront("a", again.bounds("a").next - 1);
    await again.append("a", payload("after"));
    expect(await describeLog(again)).toContain(Buffer.from(payload("after")).toString("hex"));
    await again.close();
  } finally {
    if (isMounted) spawnSync("umount", ["-l", directory]);
  }
});
