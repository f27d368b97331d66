import { describe, expect, it } from "vitest";
import { openWalrus, type Walrus, type WalrusOptions } from "../src/index.ts";
import { follow, rest } from "./support/calls.ts";
import { CrashDisk } from "./support/crash-disk.ts";

const long = new Uint8Array(1_000);
const short = new Uint8Array(1);
const busy = "OCTOPII_WALRUS_BUSY";

async function open(options: Partial<WalrusOptions> = {}): Promise<Walrus> {
  const log = await openWalrus(
    { directory: "/log", maxQueuedBytes: 2_900, ...options },
    { fileSystem: new CrashDisk() },
  );
  for (const topic of ["a", "b"]) await log.append(topic, short);
  return log;
}

describe("a burst beyond maxQueuedBytes", () => {
  it("stores a prefix, and accepts the topic again after the next write", async () => {
    await using log = await open();
    const calls = [long, long, long, short].map((payload) => follow(log.append("a", payload)));
    await rest();
    expect(calls.map(({ outcome }) => outcome)).toEqual([2, 3, busy, busy]);
    expect(await log.append("a", short)).toBe(4);
  });

  it("refuses the topic's batches, but not its truncations or other topics", async () => {
    await using log = await open();
    const calls = [
      log.append("a", long),
      log.appendBatch([{ topic: "a", append: [long, long] }]),
      log.appendBatch([{ topic: "a", append: [short] }]),
      log.appendBatch([{ topic: "a", truncateFront: 2 }]),
      log.append("b", short),
    ].map(follow);
    await rest();
    expect(calls.map(({ outcome }) => outcome === busy)).toEqual([false, true, true, false, false]);
    expect(log.bounds("a")).toEqual({ first: 2, next: 3 });
  });

  it("keeps a prefix of the appends that wait for disk space", async () => {
    await using log = await open({ maxDiskBytes: 16_384, whenFull: "wait" });
    while (log.status().bytes + long.length < 16_384) await log.append("a", long);
    const controller = new AbortController();
    const { signal } = controller;
    const calls = [long, long, long, short].map((payload) =>
      follow(log.append("a", payload, { signal })),
    );
    await rest();
    expect(calls.map(({ outcome }) => outcome)).toEqual([null, null, busy, busy]);
    // No write follows the refusal, and it must still end.
    controller.abort();
    const later = follow(log.append("a", long));
    await rest();
    expect(later.outcome).toBeNull();
  });
});
