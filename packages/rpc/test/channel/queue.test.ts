import { AsyncLocalStorage } from "node:async_hooks";
import { describe, expect, it } from "vitest";
import { ask, startServers } from "../support/servers.ts";
import { chat, read } from "../support/streaming.ts";

/** Fills the only connection and its reserve with calls that end when `response` is resolved. */
async function fill() {
  const servers = await startServers({ addresses: ["a:1"], maxOutboundCalls: 8 });
  const { world, channel, routers } = servers;
  const response = Promise.withResolvers<string>();
  routers.a.remove(ask.name);
  routers.a.handle(ask, () => response.promise);
  routers.a.handleStream(chat, (requests) => requests);
  for (let count = 0; count < 8; count++) void channel.call(ask, "");
  await world.runFor(100);
  void channel.call(ask, "", { address: "a:1" });
  return { ...servers, response };
}

it("starts a stream when there is room, or fails it after half of its timeout", async () => {
  const { world, channel, response } = await fill();
  const patient = read(channel.stream(chat, ["x"]));
  const hurried = read(channel.stream(chat, ["y"], { timeoutMs: 1_000 }));
  await world.runFor(400);
  expect(channel.stats().waitingCalls).toBe(2);
  await world.runFor(200);
  expect(hurried).toMatchObject({ end: { status: "RESOURCE_EXHAUSTED", outcome: "failed" } });
  response.resolve("a");
  await world.runFor(100);
  expect(patient).toEqual({ messages: ["x"], end: "done" });
});

it("keeps the async context of each queued call and stream", async () => {
  const { world, channel, response, settle } = await fill();
  const storage = new AsyncLocalStorage<string>();
  const getContext = () => String(storage.getStore());
  async function* requests() {
    for (let count = 0; count < 3; count++) yield getContext();
  }
  const run = async (): Promise<string[]> => {
    const called = channel.call(ask, "").then(getContext);
    const seen: string[] = [];
    for await (const message of channel.stream(chat, requests())) seen.push(message, getContext());
    return [...seen, await called];
  };
  const results = Promise.all(["x", "y"].map((name) => storage.run(name, run)));
  await world.runFor(100);
  expect(channel.stats().waitingCalls).toBe(4);
  response.resolve("a");
  expect(await settle(results)).toEqual([Array(7).fill("x"), Array(7).fill("y")]);
});

it("counts the calls that wait, and each one that fails unsent", async () => {
  const { world, channel, dialErrors, settle } = await startServers({ addresses: ["a:1"] });
  dialErrors.set("a:1", new Error("ECONNREFUSED"));
  const caller = new AbortController();
  const calls = Promise.allSettled([
    channel.call(ask, "", { signal: AbortSignal.abort() }),
    channel.call(ask, "", { signal: caller.signal }),
    channel.call(ask, "", { retry: false }),
    channel.call(ask, "", { timeoutMs: 500 }),
    channel.call(ask, ""),
  ]);
  await world.runFor(100);
  expect(channel.stats().waitingCalls).toBe(3);
  caller.abort();
  await world.runFor(1_000);
  await settle(channel.close({ timeoutMs: 0 }));
  await settle(channel.call(ask, ""));
  await settle(calls);
  const counts = { callsStarted: 6, callsCancelled: 2, callsRejected: 4, waitingCalls: 0 };
  expect(channel.stats()).toMatchObject(counts);
});

it.each([400, 950, 1_950])(
  "round robin repeats no call if its server blocks for 2.5 s after working on it for %i ms",
  async (workMs) => {
    const { world, channel, routers, settle } = await startServers({
      loadBalancing: "round-robin",
    });
    for (let count = 0; count < 4; count++) await settle(channel.call(ask, ""));
    await world.runFor(100);
    const response = Promise.withResolvers<string>();
    routers.a.remove(ask.name);
    routers.a.handle(ask, () => response.promise);
    const calls = Promise.all([1, 2].map(() => channel.call(ask, "", { idempotent: true })));
    await world.runFor(workMs);
    world.process("a").pause();
    await world.runFor(2_500);
    world.process("a").resume();
    response.resolve("a");
    expect(await settle(calls)).toEqual(expect.arrayContaining(["a", "b"]));
  },
);

describe.each([
  { addresses: ["a:1"] },
  { loadBalancing: "pick-first" },
  { loadBalancing: "round-robin" },
] as const)("with %j", (options) => {
  it.each([
    [1_000, 0],
    [2_500, 0],
    [2_500, 6_000],
  ])(
    "fails and repeats no call if a server blocks for %i ms after %i idle ms",
    async (ms, idleMs) => {
      const { world, channel, routers, settle } = await startServers(options);
      const received: string[] = [];
      for (const router of [routers.a, routers.b]) {
        router.remove(ask.name);
        router.handle(ask, (request) => String(received.push(request)));
      }
      await settle(channel.call(ask, "first"));
      await world.runFor(100 + idleMs);
      world.process("a").pause();
      const calls: Promise<string>[] = [];
      for (let at = 0; at < ms; at += 100) {
        for (const idempotent of [true, true, false])
          calls.push(channel.call(ask, String(calls.length), { idempotent }));
        await world.runFor(100);
      }
      world.process("a").resume();
      expect(await settle(Promise.all(calls))).toHaveLength(calls.length);
      await world.runFor(1_000);
      expect(received).toHaveLength(calls.length + 1);
      expect(channel.stats()).toMatchObject({ callsFailed: 0, callsTimedOut: 0, callsRejected: 0 });
    },
  );
});
