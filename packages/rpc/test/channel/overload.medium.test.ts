import { markAllocating } from "@octopii/common";
import { expect, it } from "vitest";
import { bytesCodec, defineMethod } from "../../src/index.ts";
import { ask, startServers } from "../support/servers.ts";

const single = { addresses: ["a:1"] };
const mebibyte = 1024 * 1024;

it("keeps a server at its full rate under twice the load that it can handle", async () => {
  const { world, channel, routers } = await startServers({ ...single, maxOutboundCalls: 50 });
  const { scheduler } = world.process("a");
  // The server completes 100 calls per second, and also works on those that have expired.
  let freeAt = 0;
  routers.a.remove(ask.name);
  routers.a.handle(ask, () => {
    freeAt = Math.max(freeAt, world.now()) + 10;
    return new Promise((resolve) => scheduler.setTimer(freeAt - world.now(), () => resolve("")));
  });
  const outcomes = new Set<string>();
  let successes = 0;
  for (let elapsedMs = 0; elapsedMs < 10_000; elapsedMs += 10) {
    if (elapsedMs === 5_000) successes = 0;
    for (const request of ["x", "y"])
      channel.call(ask, request, { timeoutMs: 2_000 }).then(
        () => successes++,
        (error) => outcomes.add(error.outcome),
      );
    await world.runFor(10);
  }
  expect(successes).toBeGreaterThanOrEqual(495);
  expect([...outcomes]).toEqual(["failed"]);
});

it("leaves a frozen server as fast behind 20,000 calls as behind one", async () => {
  async function failOver(length: number) {
    const { world, channel, settle } = await startServers();
    await settle(channel.call(ask, ""));
    world.process("a").pause();
    const start = world.now();
    const successTimes: number[] = [];
    const call = () =>
      channel.call(ask, "").then(
        () => successTimes.push(world.now() - start),
        () => undefined,
      );
    for (let made = 0; made < length; made++) void call();
    await world.runFor(2_001);
    await settle(call());
    return { firstMs: successTimes[0] as number, successes: successTimes.length };
  }
  const alone = await failOver(1);
  const behind = await failOver(20_000);
  expect(behind.firstMs).toBeLessThanOrEqual(alone.firstMs + 20);
  expect(behind.successes).toBe(20_001 - 4_096);
});

it("bounds the requests for a server that never reads, and rejects in a later turn", async () => {
  const { world, channel, settle } = await startServers(single);
  await settle(channel.call(ask, ""));
  world.process("a").pause();
  // All calls share one buffer, so the test does not allocate what the channel counts.
  const request = {
    encode: markAllocating((bytes: Uint8Array) => bytes),
    decode: bytesCodec.decode,
  };
  const put = defineMethod("put", { request, response: bytesCodec });
  const payload = new Uint8Array(mebibyte);
  const errors: unknown[] = [];
  for (let made = 0; made < 400; made++)
    channel.call(put, payload).catch((error) => errors.push(error));
  for (let tick = 0; tick < 100; tick++) await Promise.resolve();
  expect(errors).toEqual([]);
  await world.runFor(100);
  expect(channel.stats().pendingCalls).toBe(60);
  expect(errors).toHaveLength(400 - 60 - 256);
  expect(errors[0]).toMatchObject({ code: "OCTOPII_RPC_RESOURCE_EXHAUSTED", outcome: "failed" });
  expect(String(errors[0])).toContain("Make fewer calls at once");
});
