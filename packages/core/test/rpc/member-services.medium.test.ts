import {
  bidiStream,
  bytesCodec,
  clientStream,
  createServiceClient,
  defineService,
  RpcError,
  serverStream,
  unary,
} from "@octopii/rpc";
import { startCluster } from "@octopii/test-helpers/simulated-cluster";
import { describe, expect, it } from "vitest";
import { toRpcError } from "../../src/client/index.ts";
import { CoreError, createClient, keyValueStore, type Node, Rejection } from "../../src/index.ts";
import { getOutcome } from "../support/promises.ts";

const outage = new CoreError("OCTOPII_UNAVAILABLE", "No leader.");
const errors = {
  outage,
  harmless: toRpcError(outage),
  halted: new CoreError("OCTOPII_HALTED", "Halted."),
  rejected: new Rejection("No."),
  missing: new RpcError("NOT_FOUND", "No.", { outcome: "failed" }),
  bug: new Error("A bug."),
};
type Failure = keyof typeof errors;

const app = defineService("app", {
  whoami: unary<void, unknown>(),
  swap: unary({ request: bytesCodec, response: bytesCodec }),
  count: clientStream<Uint8Array, number>(),
  echo: bidiStream<number, number>(),
  idle: serverStream<void, number>(),
  disconnect: unary<void>(),
  fail: unary<Failure>(),
  failLater: serverStream<Failure, number>(),
  relay: unary<Failure>(),
});

async function collect(messages: AsyncIterable<number>): Promise<number[]> {
  const all: number[] = [];
  for await (const message of messages) all.push(message);
  return all;
}

async function start(member: number) {
  const { world, nodes } = await startCluster(keyValueStore);
  const state = { failures: 0, idleStreams: 0, kept: new Uint8Array(2_000_000) };
  for (const node of nodes)
    node.serve(
      app,
      {
        whoami: (_, { peer, metadata }) => [node.id, peer.nodeId, metadata.tag],
        swap: (bytes) => state.kept.fill(bytes[0] ?? 0),
        async count(chunks) {
          let total = 0;
          for await (const chunk of chunks) total += chunk.length;
          return total;
        },
        echo: (values) => values,
        async *idle(_, { signal }) {
          state.idleStreams += 1;
          await new Promise((resolve) => signal.addEventListener("abort", resolve));
          state.idleStreams -= 1;
          yield 0;
        },
        disconnect: (_, { connection }) => connection.close(0, "done"),
        fail(name) {
          state.failures += 1;
          throw errors[name];
        },
        async *failLater(name) {
          yield 1;
          throw errors[name];
        },
        relay: (name) => node.service(app, 3).fail(name),
      },
      { callers: "read-write" },
    );
  const [node] = nodes as [Node];
  const run = (call: Promise<unknown>) => world.runUntilSettled(getOutcome(call));
  return { world, node, state, run, service: node.service(app, member) };
}

describe.each([
  ["the node itself", 1],
  ["another member", 2],
])("a service on %s", (_name, member) => {
  it("serves calls and streams, also after the connection closes", async () => {
    const { run, service } = await start(member);
    expect(await run(service.whoami(undefined, { metadata: { tag: "a" } }))).toEqual([
      member,
      1,
      "a",
    ]);
    expect(await run(service.disconnect())).toMatchObject({
      code: "OCTOPII_UNAVAILABLE",
      outcome: "unknown",
    });
    expect(await run(collect(service.echo([1, 2, 3])))).toEqual([1, 2, 3]);
    expect(await run(service.count(Array(3).fill(new Uint8Array(2e6))))).toBe(6e6);
  });

  it("shares no bytes between the caller and the handler", async () => {
    const { world, state, service } = await start(member);
    const request = Uint8Array.of(7);
    const call = service.swap(request);
    request.fill(8);
    const response = await world.runUntilSettled(call);
    state.kept.fill(9);
    expect([response[0], response.at(-1)]).toEqual([7, 7]);
  });

  it("ends an idle stream only on a given deadline, return() or close()", async () => {
    const { world, node, run, state, service } = await start(member);
    expect(await run(collect(service.idle(undefined, { timeoutMs: 100 })))).toMatchObject({
      code: "OCTOPII_TIMEOUT",
    });
    const stream = service.idle()[Symbol.asyncIterator]();
    const reading = stream.next();
    await world.runFor(12_000);
    expect(state.idleStreams).toBe(1);
    await stream.return?.();
    expect(await run(reading)).toMatchObject({ done: true });
    await world.runUntil(() => state.idleStreams === 0);

    const last = getOutcome(collect(service.idle()));
    await world.runUntil(() => state.idleStreams === 1);
    await world.runUntilSettled(node.close());
    expect(await run(last)).toMatchObject({ outcome: "unknown" });
    await world.runUntil(() => state.idleStreams === 0);
    expect(await run(service.whoami())).toMatchObject({
      code: "OCTOPII_CLOSED",
      outcome: "failed",
    });
  });

  it("does not delay close() after a call", async () => {
    const { world, node, run, service } = await start(member);
    await run(node.transferLeadership(3));
    await run(service.whoami());
    const before = world.now();
    await world.runUntilSettled(node.close());
    // The node waits for unfinished streams for an election timeout, which is 200 ms.
    expect(world.now() - before).toBeLessThan(150);
  });

  it("reports the outcome failed only if the called handler says so", async () => {
    const { run, service } = await start(member);
    for (const [name, code, outcome] of [
      ["outage", "OCTOPII_UNAVAILABLE", "unknown"],
      ["harmless", "OCTOPII_UNAVAILABLE", "failed"],
      ["rejected", "OCTOPII_RPC_FAILED_PRECONDITION", "unknown"],
      ["missing", "OCTOPII_RPC_NOT_FOUND", "failed"],
      ["bug", "OCTOPII_RPC_INTERNAL", "unknown"],
    ] as const) {
      expect(await run(service.fail(name))).toMatchObject({ code, outcome });
      expect(await run(service.relay(name))).toMatchObject({ code, outcome: "unknown" });
      if (outcome === "unknown")
        expect(await run(collect(service.failLater(name)))).toMatchObject({ code, outcome });
    }
  });
});

it("lets a client repeat a call that passed on a CoreError only if that is safe", async () => {
  const { world, run, state } = await start(1);
  const { transport, clock, scheduler, random } = world.process("client");
  const client = createClient(
    { addresses: ["n1:7000", "n2:7000"], requestTimeoutMs: 500 },
    { transport, clock, scheduler, random },
  );
  const countRuns = async (name: Failure, idempotent: boolean) => {
    state.failures = 0;
    const service = defineService("app", { fail: unary<Failure>({ idempotent }) });
    await run(createServiceClient(client, service).fail(name));
    return state.failures;
  };
  expect(await countRuns("outage", false)).toBe(1);
  expect(await countRuns("halted", false)).toBe(1);
  expect(await countRuns("outage", true)).toBeGreaterThan(1);
  expect(await countRuns("harmless", false)).toBeGreaterThan(1);
});
