import { setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";
import { createRandom, createSimulation, type SeededRandom } from "@octopii/testing";
import { describe, expect, it } from "vitest";
import { createRpc, isRpcError, type RpcClient, RpcError } from "../src/index.ts";
import { bytesMethod, bytesOneWay } from "./support/bytes-method.ts";
import { blobs } from "./support/streaming.ts";

/** Starts a server and a caller in the simulated network. */
async function start(seed: number) {
  const world = createSimulation({ seed });
  const [near, far] = [world.process("near"), world.process("far")];
  const caller = createRpc({ clock: near.clock, scheduler: near.scheduler });
  const server = createRpc({ clock: far.clock, scheduler: far.scheduler });
  const listener = await world.runUntilSettled(
    far.transport.listen({ address: "far:7000", onConnection: (peer) => server.serve(peer) }),
  );
  const connect = async () =>
    caller.client(await world.runUntilSettled(near.transport.connect(listener.address)));
  return { world, near, far, caller, server, connect };
}

async function drain(source: AsyncIterable<unknown>): Promise<void> {
  for await (const _ of source);
}

describe("a large message", () => {
  const large = new Uint8Array(3_000_000);
  const small = new Uint8Array(1);
  const limit = 1_000_000;

  it.each<[string, (client: RpcClient) => Promise<unknown>]>([
    ["request", (client) => client.call(bytesMethod("shrink"), large)],
    ["response", (client) => client.call(bytesMethod("grow"), small)],
    ["streamed request", (client) => drain(client.stream(blobs, [large]))],
    ["streamed response", (client) => drain(client.stream(blobs, [small]))],
  ])("as a %s is overtaken by later small calls", async (_name, sendLarge) => {
    const { world, caller, server, connect } = await start(1);
    server.router.handle(bytesMethod("shrink"), () => small);
    server.router.handle(bytesMethod("grow"), () => large);
    server.router.handleStream(blobs, async function* (requests) {
      for await (const request of requests) yield request.length === 1 ? large : small;
    });
    const client = await connect();
    const order: string[] = [];
    void sendLarge(client).then(() => order.push("large"));
    await world.runUntil(() => caller.stats().bytesSent + server.stats().bytesSent > limit);
    void client.call(bytesMethod("shrink"), small).then(() => order.push("call"));
    void drain(client.stream(blobs, [new Uint8Array(2)])).then(() => order.push("stream"));
    await world.runUntil(() => order.length === 3);
    expect(order.at(-1)).toBe("large");
  });

  it("is not overtaken by its own cancellation or by a later one-way message", async () => {
    const { world, caller, server, connect } = await start(2);
    const sizes: number[] = [];
    server.router.onOneWay(bytesOneWay("note"), (payload) => void sizes.push(payload.length));
    server.router.handle(bytesMethod("wait"), () => new Promise(() => undefined));
    const client = await connect();
    const controller = new AbortController();
    client.call(bytesMethod("wait"), large, { signal: controller.signal }).catch(() => undefined);
    client.notify(bytesOneWay("note"), large);
    client.notify(bytesOneWay("note"), small);
    await world.runUntil(() => caller.stats().bytesSent > limit);
    controller.abort();
    await world.runUntil(() => sizes.length === 2 && server.stats().requestsCancelled === 1);
    expect(sizes).toEqual([large.length, 1]);
  });
});

type Pair = Awaited<ReturnType<typeof start>>;

/** The generators that have started but not finished, and how the calls ended. */
interface Tally {
  generators: number;
  readonly ends: Set<string>;
}

/** Runs one echo call or stream that may be cancelled in any way, and checks what it receives. */
async function runRandomCall(
  { near }: Pair,
  client: RpcClient,
  random: SeededRandom,
  tally: Tally,
): Promise<void> {
  const sizes = Array.from({ length: 1 + random.below(6) }, () =>
    random.pick([1, 1, 64, 9_000, 90_000]),
  );
  const fate = random.pick(["none", "unary", "abort", "deadline", "break", "throw", "reject"]);
  const controller = new AbortController();
  const delayMs = 1 + random.below(3);
  if (fate === "abort")
    near.scheduler.setTimer(delayMs, () => controller.abort(new RpcError("ABORTED", "")));
  const options = {
    signal: controller.signal,
    metadata: { fate },
    ...(fate === "deadline" && { timeoutMs: delayMs }),
  };
  async function* requests() {
    tally.generators += 1;
    try {
      for (const size of sizes) yield new Uint8Array(size);
      if (fate === "throw") throw new Error("source");
    } finally {
      tally.generators -= 1;
    }
  }
  const received: number[] = [];
  try {
    if (fate === "unary")
      for (const size of sizes)
        received.push((await client.call(bytesMethod("echo"), new Uint8Array(size))).length);
    else
      for await (const response of client.stream(blobs, requests(), options)) {
        received.push(response.length);
        if (fate === "break") return;
      }
    expect(received).toEqual(sizes);
    tally.ends.add("done");
  } catch (thrown) {
    const error = thrown instanceof DOMException ? thrown.cause : thrown;
    if (!isRpcError(error)) throw thrown;
    expect(received).toEqual(sizes.slice(0, received.length));
    tally.ends.add(error.status);
  }
}

function measureMemory(): number {
  setFlagsFromString("--expose-gc");
  const collect = runInNewContext("gc") as () => void;
  // The second collection waits for the first one's buffers to be freed.
  collect();
  collect();
  const { heapUsed, arrayBuffers } = process.memoryUsage();
  return heapUsed + arrayBuffers;
}

describe("soak", () => {
  it.each([1, 2])(
    "leaves nothing behind after random cancellation and disconnects (seed %i)",
    async (seed) => {
      const pair = await start(seed);
      const { world, caller, server, connect } = pair;
      const random = createRandom(seed);
      const tally: Tally = { generators: 0, ends: new Set() };
      server.router.handle(bytesMethod("echo"), (payload) => payload);
      server.router.handleStream(blobs, async function* (requests, { metadata }) {
        tally.generators += 1;
        try {
          for await (const request of requests) {
            yield request;
            if (metadata.fate === "reject") throw new RpcError("NOT_FOUND", "");
          }
        } finally {
          tally.generators -= 1;
        }
      });
      let client = await connect();
      const run = async (rounds: number): Promise<number> => {
        for (let round = 0; round < rounds; round++) {
          const calls = Promise.all(
            Array.from({ length: 20 }, () => runRandomCall(pair, client, random, tally)),
          );
          if (random.below(4) === 0) {
            await world.runFor(random.below(4));
            client.connection.close(0, "");
            client = await connect();
          }
          await world.runUntilSettled(calls);
          await world.runFor(100);
          const rest = { pendingCalls: 0, runningHandlers: 0, memoryBytes: 0, queuedBytes: 0 };
          expect([caller.stats(), server.stats(), tally.generators]).toMatchObject([rest, rest, 0]);
        }
        return measureMemory();
      };
      const before = await run(10);
      // These rounds send about 50 MB.
      expect((await run(40)) - before).toBeLessThan(4_000_000);
      expect([...tally.ends].sort().join(" ")).toBe(
        "ABORTED CANCELLED DEADLINE_EXCEEDED NOT_FOUND UNAVAILABLE done",
      );

      client.connection.close(0, "");
      await world.runFor(100);
      // No timer of a deadline or of a connection is left to advance the clock.
      const now = world.now();
      await world.runUntilIdle();
      expect(world.now()).toBe(now);
    },
  );
});
