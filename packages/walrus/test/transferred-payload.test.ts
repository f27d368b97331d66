import { describe, expect, it } from "vitest";
import { openWalrus } from "../src/index.ts";
import { CrashDisk } from "./support/crash-disk.ts";
import { describeLog, payload } from "./support/model.ts";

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
});
