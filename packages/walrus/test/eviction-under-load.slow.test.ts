import { expect, it } from "vitest";
import { openWalrus } from "../src/index.ts";
import { rest } from "./support/calls.ts";
import { CrashDisk } from "./support/crash-disk.ts";

const mib = 1024 * 1024;

it.each([0, 4, 8])(
  "keeps an evicting log near its limit when appends outpace a rewrite, delay %i",
  async (delay) => {
    const segmentBytes = 8 * mib;
    const options = {
      directory: "/log",
      segmentBytes,
      maxDiskBytes: 4 * segmentBytes,
      whenFull: "evict",
      sync: "never",
    } as const;
    const log = await openWalrus(options, { fileSystem: new CrashDisk() });
    // The oldest segment is live, and all later ones are dead.
    for (let i = 0; i < 28; i++) await log.append("kept", new Uint8Array(mib / 4));
    for (let i = 0; i < 22; i++) await log.append("consumed", new Uint8Array(mib));
    await log.truncateFront("consumed", 23);
    // The peak is 56 to 62 MiB, depending on how many microtasks pass before the writers start. If
    // the rewrite did not stop, it would be about twice as high.
    for (let step = 0; step < delay; step++) await Promise.resolve();
    let most = 0;
    const writers = Array.from({ length: 8 }, async () => {
      for (let i = 0; i < 12; i++) {
        await log.append("fast", new Uint8Array(mib));
        most = Math.max(most, log.status().bytes);
      }
    });
    await Promise.all(writers);
    await rest(1000);
    expect(most).toBeLessThan(options.maxDiskBytes + 4 * segmentBytes);
    expect(log.status().bytes).toBeLessThanOrEqual(options.maxDiskBytes + segmentBytes);
    await log.close();
  },
);
