import type { Connection, PeerIdentity } from "@octopii/interfaces";
import { systemClock, systemScheduler } from "@octopii/system";
import { createMemoryNetwork, createMemoryTransport } from "@octopii/testing";
import { afterEach, describe, expect, it, vi } from "vitest";
import {
  cborCodec,
  createRpc,
  defineMethod,
  defineOneWay,
  RpcError,
  rpcStreamCodes,
  textCodec,
} from "../src/index.ts";
import { bytesMethod } from "./support/bytes-method.ts";
import { rejection } from "./support/harness.ts";

const cleanups: (() => Promise<void>)[] = [];
afterEach(async () => {
  for (const cleanup of cleanups.splice(0).reverse()) await cleanup();
});

const waitUntil = (assertion: () => void): Promise<void> =>
  vi.waitFor(assertion, { timeout: 20_000, interval: 5 });
const identity = (name: string, nodeId: number | null): PeerIdentity => ({
  name,
  cluster: "test",
  nodeId,
});

/** Connects two endpoints over the in-memory transport, with real flow control and timers. */
async function connectPair() {
  const network = createMemoryNetwork(systemScheduler, systemClock);
  const serverTransport = createMemoryTransport(network, { identity: identity("server", 1) });
  const clientTransport = createMemoryTransport(network, { identity: identity("visitor", null) });
  const server = createRpc();
  const caller = createRpc();
  const accepted: Connection[] = [];
  const listener = await serverTransport.listen({
    address: "localhost:0",
    onConnection: (connection) => {
      accepted.push(connection);
      server.serve(connection);
    },
  });
  const connection = await clientTransport.connect(listener.address);
  cleanups.push(
    () => serverTransport.close(),
    () => clientTransport.close(),
    () => server.close({ timeoutMs: 100 }),
    () => caller.close({ timeoutMs: 100 }),
  );
  return { server, caller, connection, client: caller.client(connection), accepted };
}

describe("over a transport", () => {
  it("supports typed calls, errors and one-way messages as the README shows", async () => {
    const { server, client } = await connectPair();
    const greet = defineMethod("greeter.greet", {
      request: cborCodec<{ name: string }>(),
      response: cborCodec<{ text: string; from: string }>(),
    });
    const received: string[] = [];
    server.router.handle(greet, ({ name }, context) => {
      if (name === "")
        throw new RpcError("INVALID_ARGUMENT", "A name is needed.", { outcome: "failed" });
      return { text: `Hello, ${name}!`, from: context.peer.name };
    });
    const delivered = new Promise<void>((resolve) => {
      server.router.onOneWay(defineOneWay("log", textCodec), (line) => {
        received.push(line);
        resolve();
      });
    });
    expect(await client.call(greet, { name: "Ada" }, { timeoutMs: 20_000 })).toEqual({
      text: "Hello, Ada!",
      from: "visitor",
    });
    expect(await rejection(client.call(greet, { name: "" }))).toMatchObject({
      code: "OCTOPII_RPC_INVALID_ARGUMENT",
      outcome: "failed",
    });
    expect(client.notify(defineOneWay("log", textCodec), "done")).toBe(true);
    await delivered;
    expect(received).toEqual(["done"]);
  });

  it("echoes many concurrent payloads, some larger than the flow control window", async () => {
    const { server, caller, client } = await connectPair();
    server.router.handle(bytesMethod("echo"), (payload) => payload);
    const sizes = Array.from({ length: 400 }, (_, index) =>
      index % 40 === 0 ? 1_000_000 : index * 7,
    );
    const payloads = sizes.map((size, index) => new Uint8Array(size).fill(index));
    const responses = await Promise.all(
      payloads.map((payload) => client.call(bytesMethod("echo"), payload)),
    );
    for (const [index, response] of responses.entries()) {
      expect(response.length).toBe(sizes[index]);
      expect(response.every((byte) => byte === index % 256)).toBe(true);
    }
    expect(caller.stats()).toMatchObject({ callsSucceeded: 400, pendingCalls: 0, queuedBytes: 0 });
    expect(server.stats()).toMatchObject({
      requestsReceived: 400,
      runningHandlers: 0,
      queuedBytes: 0,
    });
  });

  it("ends a call on a deadline, an abort or a lost connection", async () => {
    const { server, caller, client, accepted } = await connectPair();
    server.router.handle(
      bytesMethod("hang"),
      (_, { signal }) =>
        new Promise((_resolve, reject) =>
          signal.addEventListener("abort", () => reject(signal.reason)),
        ),
    );
    const nothing = new Uint8Array(0);
    expect(
      await rejection(client.call(bytesMethod("hang"), nothing, { timeoutMs: 20 })),
    ).toMatchObject({
      code: "OCTOPII_RPC_DEADLINE_EXCEEDED",
    });
    const controller = new AbortController();
    const aborted = rejection(
      client.call(bytesMethod("hang"), nothing, { signal: controller.signal }),
    );
    controller.abort(new Error("enough"));
    expect(await aborted).toMatchObject({ message: "enough" });
    // The server starts the first call's deadline later than the client does, so wait for it too.
    await waitUntil(() => expect(server.stats().runningHandlers).toBe(0));
    const lost = rejection(client.call(bytesMethod("hang"), nothing, { timeoutMs: 60_000 }));
    await waitUntil(() => expect(server.stats().runningHandlers).toBe(1));
    accepted[0]?.close(3, "on purpose");
    expect(await lost).toMatchObject({ code: "OCTOPII_RPC_UNAVAILABLE", outcome: "unknown" });
    expect(caller.stats()).toMatchObject({ pendingCalls: 0, openStreams: 0 });
    await server.close();
    expect(server.stats().runningHandlers).toBe(0);
  });

  it("leaves no stream open after both ends close", async () => {
    const { server, caller, client, connection } = await connectPair();
    server.router.handle(bytesMethod("echo"), (payload) => payload);
    await client.call(bytesMethod("echo"), new Uint8Array(1));
    await client.close();
    await server.close();
    await caller.close();
    await waitUntil(() => {
      expect(caller.stats().openStreams).toBe(0);
      expect(server.stats().openStreams).toBe(0);
      expect(connection.stats().openStreams).toBe(0);
    });
  });
});

it("does not report the close code of a connection as a stream code", async () => {
  const { server, client, accepted } = await connectPair();
  server.router.handle(bytesMethod("wait"), () => {
    accepted[0]?.close(rpcStreamCodes.frameTooLarge, "replaced");
    return new Promise<Uint8Array>(() => undefined);
  });
  const error = await rejection(client.call(bytesMethod("wait"), new Uint8Array()));
  expect(error).toMatchObject({ outcome: "unknown", details: undefined });
});
