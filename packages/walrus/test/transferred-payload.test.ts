import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { describe, expect, it } from "vitest";
import { openWalrus } from "../src/index.js";
import { CrashDisk } from "./support/crash-disk.js";
import { describeLog, payload } from "./support/model.js";

/** Returns a payload whose buffer is detached. */
function transferred(length: number): Uint8Array {
  const bytes = new Uint8Array(length).fill(1);
  structuredClone(bytes, { transfer: [bytes.buffer] });
  return bytes;
}

describe("a payload whose buffer was transferred", () => {
  it.each([10, 100_000])("is rejected without side effects: %i bytes", async (length) => {
    const disk = new CrashDisk();
    const log = await openWalrus({ directory: "/log" }, { fileSystem: disk });
    await log.append("a", payload("a1"));
    await expect(log.append("a", transferred(length))).rejects.toThrow(
      "The payload's buffer was transferred",
    );
    const batch = [
      { topic: "a", append: [payload("never")] },
      { topic: "b", append: [payload("never"), transferred(length)] },
    ];
    await expect(log.appendBatch(batch)).rejects.toThrow("The payload's buffer was transferred");
    expect(await log.append("a", payload("a2"))).toBe(2);
    expect(await log.append("a", new Uint8Array(0))).toBe(3);
    const before = await describeLog(log);
    await log.close();
    const again = await openWalrus(
      { directory: "/log", verifyOnOpen: "all" },
      { fileSystem: disk },
    );
    expect(await describeLog(again)).toBe(before);
    expect(again.topics()).toEqual(["a"]);
    await again.close();
  });

  it("fails its write if already checksummed, and loses nothing acknowledged", async () => {
    const directory = await mkdtemp(`${tmpdir()}/octopii-walrus-`);
    const log = await openWalrus({ directory });
    await log.append("a", payload("a1"));
    // This is large enough to be written immediately. The next frame is checksummed meanwhile.
    const first = log.append("b", new Uint8Array(200_000));
    const long = new Uint8Array(100_000).fill(1);
    const behind = [log.append("c", long)];
    for (let i = 0; i < 20; i++) behind.push(log.append("d", new Uint8Array(4_000)));
    structuredClone(long, { transfer: [long.buffer] });
    await first;
    const settled = await Promise.allSettled(behind);
    expect(settled.map(({ status }) => status)).toEqual(behind.map(() => "rejected"));
    await log.close().catch(() => undefined);
    const again = await openWalrus({ directory, verifyOnOpen: "all" });
    expect(again.topics().reduce((sum, topic) => sum + again.count(topic), 0)).toBe(2);
    await again.close();
    await rm(directory, { recursive: true });
  });

  it("fails its write if in flight, and keeps the earlier entries", async () => {
    const directory = await mkdtemp(`${tmpdir()}/octopii-walrus-`);
    const log = await openWalrus({ directory });
    await log.append("a", payload("a1"));
    const long = new Uint8Array(300_000).fill(1);
    // The write waits for the preallocation fsync.
    const appended = log.append("b", long);
    structuredClone(long, { transfer: [long.buffer] });
    await expect(appended).rejects.toMatchObject({ code: "OCTOPII_WALRUS_IO_FAILED" });
    await log.close().catch(() => undefined);
    const again = await openWalrus({ directory, verifyOnOpen: "all" });
    expect([again.count("a"), again.count("b")]).toEqual([1, 0]);
    await again.close();
    await rm(directory, { recursive: true });
  });
});
