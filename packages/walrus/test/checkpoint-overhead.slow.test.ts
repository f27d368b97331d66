import { describe, expect, it } from "vitest";
import { openWalrus, type Walrus, type WalrusOptions } from "../src/index.ts";
import { follow, rest } from "./support/calls.ts";
import { CrashDisk } from "./support/crash-disk.ts";

const segmentBytes = 4096;

const open = (options: Partial<WalrusOptions>): Promise<Walrus> =>
  openWalrus(
    { directory: "/log", segmentBytes, maxDiskBytes: 4 * segmentBytes, ...options },
    { fileSystem: new CrashDisk() },
  );

/**
 * Appends to the topics in turn and truncates each immediately. Returns the outcome of the first
 * call that does not succeed.
 */
async function cycle(log: Walrus, topics: number, rounds: number): Promise<unknown> {
  for (let round = 0; round < rounds; round++) {
    const topic = `a topic with a name of some length ${round % topics}`;
    const call = follow(log.append(topic, new Uint8Array(10)));
    await rest(100);
    if (typeof call.outcome !== "number") return call.outcome ?? "waits";
    await log.truncateFront(topic, log.bounds(topic).next);
  }
  return "all taken";
}

describe.each(["wait", "reject"] as const)(
  "a log whose segments are mostly checkpoints: %s",
  (whenFull) => {
    it.each([1, 3])("keeps accepting appends while %i small entries stay live", async (kept) => {
      const log = await open({ whenFull });
      for (let at = 0; at < kept; at++) await log.append(`kept ${at}`, new Uint8Array(10));
      expect(await cycle(log, 45, 400)).toBe("all taken");
      for (let at = 0; at < kept; at++) expect(await log.read(`kept ${at}`, 1)).toHaveLength(1);
      await log.close();
    });

    it.each([
      [20, 400],
      [45, 0],
      [55, 100],
      [80, 0],
    ])(
      "stops rewriting once full of live data: %i topics, %i-byte entries",
      async (topics, bytes) => {
        const log = await open({ whenFull });
        expect(await cycle(log, topics, topics)).toBe("all taken");
        const append = async (): Promise<unknown> => {
          const call = follow(log.append("kept", new Uint8Array(bytes)));
          await rest(1000);
          return call.outcome;
        };
        while (typeof (await append()) === "number");
        const { records } = log.status();
        // Further appends must not trigger useless rewrites.
        for (let again = 0; again < 3; again++)
          expect(await append()).toBe(whenFull === "wait" ? null : "OCTOPII_WALRUS_FULL");
        expect(log.status().records).toBe(records);
        await log.close();
      },
    );
  },
);

it("rewrites a nearly dead oldest segment for an append, with no other dead data", async () => {
  const log = await open({});
  const whole = (topic: string) => [
    { topic, append: Array.from({ length: 3 }, () => new Uint8Array(1200)) },
  ];
  await log.append("kept", new Uint8Array(50));
  await log.appendBatch(whole("a"));
  for (let at = 0; at < 3; at++) await log.appendBatch(whole("b"));
  await expect(log.appendBatch(whole("b"))).rejects.toMatchObject({ code: "OCTOPII_WALRUS_FULL" });
  await log.truncateFront("a", 4);
  expect(await log.append("b", new Uint8Array(3000))).toBe(10);
  expect(await log.read("kept", 1)).toHaveLength(1);
  await log.close();
});
