import { PassThrough } from "node:stream";
import { expect, it } from "vitest";
import { RpcError } from "../../src/index.ts";
import { startServers } from "../support/servers.ts";
import { chat, createSource, read } from "../support/streaming.ts";

/** Server `a` sends `first` and then waits. Server `b` echoes. */
async function setUp(first: readonly string[] = [], error?: Error) {
  const servers = await startServers();
  const signals: AbortSignal[] = [];
  servers.routers.a.handleStream(chat, async function* (_, { signal }) {
    signals.push(signal);
    yield* first;
    if (error !== undefined) throw error;
    await new Promise((resolve) => signal.addEventListener("abort", resolve));
  });
  servers.routers.b.handleStream(chat, (requests) => requests);
  return { ...servers, signals };
}

const lost = { status: "UNAVAILABLE", outcome: "unknown" };

it("fails over while connecting, without losing a request", async () => {
  const { world, channel } = await setUp();
  world.network.isolate("a");
  const reading = read(channel.stream(chat, ["x", "y"].values()));
  await world.runFor(1_000);
  expect(reading).toEqual({ messages: ["x", "y"], end: "done" });
});

it("resends an array after a refusal", async () => {
  const { world, channel } = await setUp(
    [],
    new RpcError("UNAVAILABLE", "No.", { outcome: "failed" }),
  );
  const reading = read(channel.stream(chat, ["x"]));
  await world.runFor(1_000);
  expect(reading).toEqual({ messages: ["x"], end: "done" });
});

it.each([
  [
    "retries an idempotent stream that has no response yet",
    [],
    ["x"],
    true,
    { messages: ["x"], end: "done" },
  ],
  ["does not retry a stream that is not idempotent", [], ["x"], false, { messages: [], end: lost }],
  ["does not retry after a response", ["1"], ["x"], true, { messages: ["1"], end: lost }],
  [
    "does not retry after reading a request",
    [],
    createSource("x", 1),
    true,
    { messages: [], end: lost },
  ],
])("%s", async (_, first, requests, idempotent, expected) => {
  const { world, channel, disconnect } = await setUp(first);
  const reading = read(channel.stream(chat, requests, { idempotent }));
  // Longer than the default deadline of a call.
  await world.runFor(20_000);
  expect(reading.end).toBeUndefined();
  disconnect("a");
  await world.runFor(1_000);
  expect(reading).toMatchObject(expected);
  expect(channel.preferredAddress).toBe("b:1");
});

it.each([[[]], [["1"]]])(
  "cancels the handler on return() after the responses %j",
  async (first) => {
    const { world, channel, signals, settle } = await setUp(first);
    const iterator = channel.stream(chat, [])[Symbol.asyncIterator]();
    const reads = Promise.all([iterator.next(), iterator.next()]);
    await world.runFor(1_000);
    await iterator.return?.();
    expect(await settle(reads)).toMatchObject([{ done: first.length === 0 }, { done: true }]);
    await world.runFor(1_000);
    expect(signals.map(({ aborted }) => aborted)).toEqual([true]);
  },
);

it("ends on return(), abort or timeout while no server is reachable", async () => {
  const { world, channel, dialErrors } = await setUp();
  const reason = new Error("down");
  dialErrors.set("a:1", reason).set("b:1", reason);
  const controller = new AbortController();
  const returned = channel.stream(chat, []);
  const readings = [
    returned,
    channel.stream(chat, [], { signal: controller.signal }),
    channel.stream(chat, []),
  ].map(read);
  await world.runFor(1_000);
  await returned[Symbol.asyncIterator]().return?.();
  controller.abort(reason);
  await world.runFor(1);
  expect(readings.map(({ end }) => end)).toEqual(["done", reason, undefined]);
  await world.runFor(9_000);
  expect(readings[2]?.end).toMatchObject({ status: "UNAVAILABLE", outcome: "failed" });
});

it("ends cancelOnClose streams at once while close() waits for a connecting call", async () => {
  const { world, channel, routers } = await setUp();
  const watch = { ...chat, name: "watch", cancelOnClose: true };
  routers.a.handleStream(watch, () => createSource("1", 1));
  const open = read(channel.stream(watch, []));
  await world.runFor(1_000);
  world.network.isolate("b");
  const connecting = read(channel.stream(watch, [], { address: "b:1" }));
  const awaited = read(channel.stream(chat, [], { address: "b:1" }));
  void channel.close();
  await world.runFor(10);
  expect(open.end).toMatchObject({ status: "UNAVAILABLE" });
  expect(connecting.end).toMatchObject({ status: "CANCELLED" });
  expect(awaited.end).toBeUndefined();
});

it("destroys the requests of a call with invalid options", async () => {
  const { channel } = await setUp();
  for (const options of [{ metadata: new Map() as never }, { timeoutMs: 3_600_000 }]) {
    const requests = new PassThrough({ objectMode: true });
    expect(() => channel.stream(chat, requests, options)).toThrow(/metadata|maxTimeoutMs/);
    await expect.poll(() => requests.destroyed).toBe(true);
  }
});
