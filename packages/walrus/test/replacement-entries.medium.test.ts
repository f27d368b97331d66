import { expect, test } from "vitest";
import { openWalrus, type Walrus, type WalrusEntry, type WalrusOptions } from "../src/index.ts";
import { CrashDisk } from "./support/crash-disk.ts";

const replacementByte = 42;

async function begin(options: Partial<WalrusOptions>): Promise<Walrus> {
  const log = await openWalrus({ directory: "/log", ...options }, { fileSystem: new CrashDisk() });
  for (let i = 0; i < 10; i++) await log.append("a", new Uint8Array(100));
  return log;
}

/**
 * After `turns` microtasks, truncates the topic's end and appends a replacement. Returns its index,
 * or null if the truncation was out of range.
 */
async function replaceEnd(log: Walrus, turns: number): Promise<number | null> {
  for (let turn = 0; turn < turns; turn++) await Promise.resolve();
  const cut = log.truncateBack("a", 5).catch((error: unknown) => error);
  const index = await log.append("a", new Uint8Array([replacementByte]));
  return (await cut) === undefined ? index : null;
}

async function rest(): Promise<void> {
  for (let turn = 0; turn < 30; turn++) await new Promise((resolve) => setImmediate(resolve));
}

test("does not evict a replacement entry with the old entries at its index", async () => {
  for (let turns = 0; turns < 60; turns++) {
    const log = await begin({ segmentBytes: 4096, maxDiskBytes: 16_384, whenFull: "evict" });
    for (let i = 0; i < 3; i++) await log.append("b", new Uint8Array(3500));
    const over = log.append("b", new Uint8Array(3500));
    const index = await replaceEnd(log, turns);
    await over;
    await rest();
    expect(log.bounds("a").first).toBeGreaterThan(1);
    if (index !== null)
      expect(await log.get("a", index)).toEqual({
        index,
        payload: Buffer.of(replacementByte),
      });
    await log.close();
  }
});

test.each(["checkpoint", "consume", "close"] as const)(
  "does not skip a replacement entry during a concurrent %s",
  async (how) => {
    for (const retention of ["consumed", "manual"] as const) {
      const disk = new CrashDisk();
      const options = { directory: "/log", retention } as const;
      let log = await openWalrus(options, { fileSystem: disk });
      for (let i = 0; i < 10; i++) await log.append("a", new Uint8Array(100));
      const placement = { mode: "at-least-once" } as const;
      let cursor = log.cursor("a", "reader", placement);
      await cursor.consume({ maxEntries: 9 });
      await cursor.checkpoint(9);
      await cursor.consume();
      const replaced = [
        log.truncateBack("a", 5),
        log.append("a", new Uint8Array([replacementByte])),
      ];
      const calls = {
        checkpoint: () => cursor.checkpoint(10),
        consume: () => cursor.consume(),
        close: () => log.close(),
      };
      const beside = calls[how]();
      await Promise.all([...replaced, beside]);
      const given = how === "consume" ? ((await beside) as WalrusEntry[]) : [];
      if (how !== "close") await log.close();
      log = await openWalrus(options, { fileSystem: disk });
      cursor = log.cursor("a", "reader", placement);
      given.push(...(await cursor.consume()));
      expect(given.at(-1)).toEqual({ index: 5, payload: Buffer.of(replacementByte) });
      await log.close();
    }
  },
);

test("does not drop or skip a replacement entry with the consumed ones", async () => {
  for (let turns = 0; turns < 40; turns++) {
    const log = await begin({ retention: "consumed" });
    const cursor = log.cursor("a", "reader", { mode: "at-most-once" });
    const consuming = cursor.consume();
    const index = await replaceEnd(log, turns);
    const given = [...(await consuming), ...(await cursor.consume())];
    if (index !== null)
      expect(given.at(-1)).toEqual({ index, payload: Buffer.of(replacementByte) });
    await log.close();
  }
});
