import {
  bidiStream,
  createServiceClient,
  defineMethod,
  defineService,
  defineStream,
  RpcError,
  serverStream,
  textCodec,
  unary,
} from "@octopii/rpc";
import { startCluster } from "@octopii/test-helpers/simulated-cluster";
import { describe, expect, it } from "vitest";
import { createClient, keyValueStore } from "../../src/index.ts";

const codecs = { request: textCodec, response: textCodec };
const whoami = defineMethod("app.whoami", codecs);
const feed = defineStream("app.feed", codecs);
const app = defineService("app", { whoami: unary(codecs), feed: bidiStream(codecs) });
const typed = defineService("typed", {
  double: unary<number, number>({ idempotent: true }),
  repeat: serverStream<string, string>({ idempotent: true }),
});

/** Starts a cluster with application methods, and a client that tries a follower first. */
async function createHarness() {
  const { world, nodes, leader, follower } = await startCluster(keyValueStore, { seed: 140 });
  const options = { callers: "read-write" } as const;
  for (const node of nodes) {
    node.serve(
      app,
      {
        whoami(request) {
          if (request === "missing") throw new RpcError("NOT_FOUND", "No.", { outcome: "failed" });
          return `n${node.id}`;
        },
        async *feed(_, { signal }) {
          yield `n${node.id}`;
          await new Promise((resolve) => signal.addEventListener("abort", resolve));
        },
      },
      options,
    );
    node.serve(
      typed,
      {
        double: (value) => value * 2,
        async *repeat(text) {
          for (;;) yield text;
        },
      },
      options,
    );
  }
  const first = follower();
  const addresses = [first, ...nodes.filter((node) => node !== first)].map(
    ({ id }) => `n${id}:7000`,
  );
  const { transport, clock, scheduler } = world.process("client");
  const random = { uint32: () => 0, bytes: (n: number) => new Uint8Array(n), fork: () => random };
  const client = createClient({ addresses }, { transport, clock, scheduler, random });
  const call = (request = "") => world.runUntilSettled(client.call(whoami, request));
  return { world, client, call, first: `n${first.id}`, leader: `n${leader().id}` };
}

describe("a client that calls application methods", () => {
  it("moves to the leader, and fails over when the leader crashes", async () => {
    const { world, call, first, leader } = await createHarness();
    await world.runFor(1_100);
    expect(await call()).toBe(first);
    await world.runFor(500);
    expect(await call()).toBe(leader);
    world.process(leader).crash();
    await world.runFor(3_000);
    expect(await call()).not.toBe(leader);
  });

  it("calls a typed service on a node's port", async () => {
    const { world, client } = await createHarness();
    const { double, repeat } = createServiceClient(client, typed);
    expect(await world.runUntilSettled(double(21))).toBe(42);
    const stream = repeat("again")[Symbol.asyncIterator]();
    expect((await world.runUntilSettled(stream.next())).value).toBe("again");
    await stream.return?.();
  });

  it("returns a handler's error unchanged and stays on the member", async () => {
    const { call, first } = await createHarness();
    await expect(call("missing")).rejects.toMatchObject({ code: "OCTOPII_RPC_NOT_FOUND" });
    expect(await call()).toBe(first);
  });

  it("ends a stream when its member crashes, and opens the next on another", async () => {
    const { world, client, first } = await createHarness();
    const open = () => client.stream(feed, [])[Symbol.asyncIterator]();
    const stream = open();
    expect((await world.runUntilSettled(stream.next())).value).toBe(first);
    world.process(first).crash();
    await expect(world.runUntilSettled(stream.next())).rejects.toMatchObject({
      code: "OCTOPII_UNAVAILABLE",
      outcome: "unknown",
    });
    expect((await world.runUntilSettled(open().next())).value).toMatch(/^n\d$/);
    await world.runUntilSettled(client.close());
    await expect(open().next()).rejects.toMatchObject({ code: "OCTOPII_CLOSED" });
  });
});
