import { getEventListeners } from "node:events";
import { describe, expect, it, vi } from "vitest";
import { openWalrus, type Walrus, type WalrusOptions } from "../src/index.ts";
import { follow, rest } from "./support/calls.ts";
import { CrashDisk } from "./support/crash-disk.ts";

const segmentBytes = 4096;
const payload = new Uint8Array(500);

const open = (options: Partial<WalrusOptions> = {}, disk = new CrashDisk()): Promise<Walrus> =>
  openWalrus(
    { directory: "/log", segmentBytes, maxDiskBytes: 4 * segmentBytes, ...options },
    { fileSystem: disk },
  );

/** Appends until a call is rejected or blocks. */
async function fill(log: Walrus): Promise<{ outcome: unknown }> {
  for (;;) {
    const call = follow(log.append("a", payload));
    await rest(20);
    if (typeof call.outcome !== "number") return call;
  }
}

/** Returns a signal and a way to count its listeners. */
function watched(): { signal: AbortSignal; listeners: () => number; abort: () => void } {
  const controller = new AbortController();
  const { signal } = controller;
  return {
    signal,
    listeners: () => getEventListeners(signal, "abort").length,
    abort: () => controller.abort(new Error("enough")),
  };
}

describe("a full log", () => {
  it.each(["reject", "wait"] as const)(
    "accepts an append right after a truncation frees space: %s",
    async (whenFull) => {
      const log = await open({ whenFull });
      const controller = new AbortController();
      const full = await fill(log);
      expect(full.outcome).toBe(whenFull === "wait" ? null : "OCTOPII_WALRUS_FULL");
      for (let round = 0; round < 20; round++) {
        const { next } = log.bounds("a");
        const truncated = log.truncateFront("a", next);
        if (whenFull === "reject") await truncated;
        expect(
          await log.append("a", payload, { signal: controller.signal }),
        ).toBeGreaterThanOrEqual(next);
        for (let i = 0; i < 10; i++) await log.append("b", payload);
        await log.truncateFront("b", log.bounds("b").next);
      }
      await log.close();
    },
  );

  it("rejects a batch that needs the space it would free, until truncated separately", async () => {
    const log = await open();
    await fill(log);
    const { first, next } = log.bounds("a");
    const batch = [
      { topic: "a", truncateFront: next },
      { topic: "a", append: [payload] },
    ];
    await expect(log.appendBatch(batch)).rejects.toMatchObject({ code: "OCTOPII_WALRUS_FULL" });
    expect(log.bounds("a").first).toBe(first);
    await log.truncateFront("a", next);
    expect(await log.appendBatch(batch)).toMatchObject([{}, { first: next, next: next + 1 }]);
    await log.close();
  });

  it("rejects immediately if nothing can be reclaimed", async () => {
    const log = await open();
    await fill(log);
    await expect(log.append("a", payload)).rejects.toMatchObject({
      code: "OCTOPII_WALRUS_FULL",
      outcome: "failed",
    });
    await log.close();
  });
});

describe("a log whose writers wait for space", () => {
  const full = async (options: Partial<WalrusOptions> = {}, disk = new CrashDisk()) => {
    const log = await open({ whenFull: "wait", ...options }, disk);
    return { log, first: await fill(log) };
  };

  it("admits them in order, including late arrivals, and stays within its limit", async () => {
    const { log } = await full();
    const order: number[] = [];
    const { next } = log.bounds("a");
    const calls: Promise<unknown>[] = [];
    const append = (bytes: number): void => {
      const number = calls.length;
      calls.push(
        log
          .append("a", new Uint8Array(bytes))
          .then((index) => order.push(number) && expect(index).toBe(next + 1 + number)),
      );
    };
    for (let i = 0; i < 40; i++) append(i % 2 === 0 ? 900 : 1);
    await rest();
    expect(order).toEqual([]);
    expect(log.status().waitingBytes).toBeGreaterThan(40 * 450);
    expect(log.bounds("a").next).toBe(next);
    for (let late = 0; order.length < calls.length; late++) {
      await log.truncateFront("a", log.bounds("a").next);
      if (late < 20) append(1);
      await rest(3);
      expect(log.status().bytes).toBeLessThanOrEqual(4 * segmentBytes + 1024);
    }
    await Promise.all(calls);
    expect(order).toEqual(calls.map((_, number) => number));
    expect(log.status().waitingBytes).toBe(0);
    await log.close();
  });

  it("paces a writer to its consumer", async () => {
    const log = await open({ whenFull: "wait", retention: "consumed" });
    const reader = log.cursor("a", "reader", { mode: "at-least-once" });
    const written = (async () => {
      for (let i = 0; i < 200; i++) await log.append("a", payload);
    })();
    let read = 0;
    while (read < 200) {
      read += (await reader.consume({ maxEntries: 3 })).length;
      await reader.checkpoint(read);
      await rest(1);
    }
    await written;
    await log.close();
  });

  it("ignores changes to short payloads and batches made while waiting", async () => {
    const { log } = await full();
    const bytes = Uint8Array.of(1);
    const payloads = [bytes];
    const batch = [{ topic: "b", append: payloads }];
    const calls = [log.append("b", bytes), log.appendBatch(batch), log.appendBatch(batch)];
    bytes[0] = 2;
    payloads.length = 0;
    batch.length = 0;
    await log.truncateFront("a", log.bounds("a").next);
    expect(await Promise.all(calls)).toEqual([1, [{ first: 2, next: 3 }], [{ first: 3, next: 4 }]]);
    expect((await log.read("b", 1)).map(({ payload: [byte] }) => byte)).toEqual([1, 1, 1]);
    await log.close();
  });

  it("stores a long payload that was transferred while waiting", async () => {
    const log = await open({ whenFull: "wait", segmentBytes: 65_536, maxDiskBytes: 4 * 65_536 });
    const long = (): Uint8Array => new Uint8Array(80_000).fill(7);
    for (let i = 0; i < 3; i++) await log.append("a", long());
    const payloads = [long(), long()] as const;
    const calls = [
      log.append("a", payloads[0]),
      log.appendBatch([{ topic: "a", append: [payloads[1]] }]),
    ];
    expect(log.status().waitingBytes).toBeGreaterThan(160_000);
    for (const { buffer } of payloads)
      structuredClone(buffer, { transfer: [buffer as ArrayBuffer] });
    await log.truncateFront("a", 4);
    await Promise.all(calls);
    const stored = await log.read("a", 4);
    expect(stored.map((entry) => Buffer.compare(entry.payload, long()))).toEqual([0, 0]);
    await log.close();
  });

  it("reports no other call's outcome after an abort", async () => {
    const { log } = await full();
    const cause = Object.assign(new Error("Another call has failed."), { outcome: "failed" });
    const controller = new AbortController();
    const { signal } = controller;
    const call = () => log.append("b", payload, { signal }).catch((error: unknown) => error);
    const pending = call();
    controller.abort(cause);
    for (const one of [pending, call()])
      expect(await one).toMatchObject({ name: "AbortError", cause });
    await log.close();
  });

  it("aborts one call by its signal and admits the later ones", async () => {
    const { log } = await full();
    const controller = new AbortController();
    const one = follow(log.append("b", payload, { signal: controller.signal }));
    const other = follow(log.appendBatch([{ topic: "b", append: [payload] }]));
    controller.abort(new Error("enough"));
    await rest();
    expect([one.outcome, other.outcome]).toEqual(["enough", null]);
    await expect(log.append("b", payload, { signal: controller.signal })).rejects.toThrow("enough");
    await log.truncateFront("a", log.bounds("a").next);
    await rest();
    expect(other.outcome).toEqual([{ first: 1, next: 2 }]);
    expect(log.count("b")).toBe(1);
    await log.close();
  });

  it("adds one listener per signal and removes it when no call waits", async () => {
    const { log } = await full();
    const { signal, ...abortable } = watched();
    const calls = Array.from({ length: 30 }, () =>
      follow(log.append("b", new Uint8Array(100), { signal })),
    );
    await rest();
    expect(abortable.listeners()).toBe(1);
    await log.truncateFront("a", log.bounds("a").next);
    await rest();
    expect(calls.map(({ outcome }) => typeof outcome)).toEqual(Array(30).fill("number"));
    expect(abortable.listeners()).toBe(0);
    await fill(log);
    const late = Array.from({ length: 30 }, () =>
      follow(log.append("b", new Uint8Array(100), { signal })),
    );
    abortable.abort();
    expect(abortable.listeners()).toBe(0);
    await rest();
    expect(late.map(({ outcome }) => outcome)).toEqual(Array(30).fill("enough"));
    await log.close();
  });

  it("rejects them when it is closed or poisoned", async () => {
    const closed = await full();
    await closed.log.close();
    expect(closed.first.outcome).toBe("OCTOPII_WALRUS_CLOSED");
    const disk = new CrashDisk();
    const failed = await full({}, disk);
    disk.failWrites();
    await expect(failed.log.truncateFront("a", 2)).rejects.toMatchObject({
      code: "OCTOPII_WALRUS_IO_FAILED",
    });
    await rest();
    expect(failed.first.outcome).toBe("OCTOPII_WALRUS_POISONED");
    await failed.log.close();
  });

  it("limits them to maxQueuedBytes and still accepts truncations", async () => {
    const { log } = await full({ maxRecordBytes: 1000, maxQueuedBytes: 2000 });
    const calls = Array.from({ length: 5 }, () => follow(log.append("a", payload)));
    await rest();
    expect(calls.map(({ outcome }) => outcome)).toEqual([
      null,
      null,
      ...Array(3).fill("OCTOPII_WALRUS_BUSY"),
    ]);
    await log.truncateFront("a", log.bounds("a").next);
    await rest();
    expect(calls.slice(0, 2).map(({ outcome }) => typeof outcome)).toEqual(["number", "number"]);
    await log.close();
  });

  it("rejects a call that no truncation could make fit", async () => {
    const { log, first } = await full();
    const long = follow(log.append("a", new Uint8Array(5 * segmentBytes)));
    await log.truncateFront("a", log.bounds("a").next);
    await rest();
    expect(typeof first.outcome).toBe("number");
    await log.truncateFront("a", log.bounds("a").next);
    await rest();
    expect(long.outcome).toBe("OCTOPII_WALRUS_FULL");
    await log.close();
  });

  it("does not block other calls behind one that may never fit", async () => {
    const log = await open({ whenFull: "wait" });
    await log.append("idle", payload);
    await fill(log);
    const long = follow(log.append("a", new Uint8Array(4 * segmentBytes - 100)));
    const short = follow(log.append("b", payload));
    await log.truncateFront("a", log.bounds("a").next);
    await rest();
    expect([long.outcome, short.outcome]).toEqual(["OCTOPII_WALRUS_FULL", 1]);
    await log.close();
  });

  it("frees space when most of the log stays live and the rest is truncated", async () => {
    const log = await open({ whenFull: "wait", maxDiskBytes: 16 * segmentBytes });
    while (log.status().bytes < 13 * segmentBytes) await log.append("kept", payload);
    for (let round = 0; round < 3; round++) {
      const waiting = await fill(log);
      await log.truncateFront("a", log.bounds("a").next);
      await rest(2000);
      expect(typeof waiting.outcome).toBe("number");
    }
    await log.close();
  });

  it("rejects them when a segment cannot be removed", async () => {
    const disk = new CrashDisk();
    const { log, first } = await full({}, disk);
    const rename = vi
      .spyOn(disk, "rename")
      .mockRejectedValue(Object.assign(new Error("EBUSY"), { code: "EBUSY" }));
    await log.truncateFront("a", log.bounds("a").next);
    await rest();
    expect(first.outcome).toBe("OCTOPII_WALRUS_FULL");
    rename.mockRestore();
    expect(await log.append("a", payload)).toBeGreaterThan(0);
    await log.close();
  });
});
