import type { Connection, Logger, Transport } from "@octopii/interfaces";
import { createManualTime, createRandom } from "@octopii/testing";
import { describe, expect, it } from "vitest";
import { acceptHandshake, type Handshake } from "../../src/network/peers/handshake.ts";
import { PeerLink } from "../../src/network/peers/peer-link.ts";
import {
  createEmptyKnownPeers,
  drainMicrotasks,
  encodeHandshakeBytes,
  ScriptedConnection,
  ScriptedStream,
} from "../support/scripted-connection.ts";

const noop = (): void => undefined;
const logger = {
  trace: noop,
  debug: noop,
  info: noop,
  warn: noop,
  error: noop,
} as Logger;
const superseded = 2;
const noResponse = 3;

/** Creates the link from `ownId` to the other of nodes 1 and 2, which replies with `response`. */
function createHarness(ownId: 1 | 2, response: Uint8Array | null) {
  const time = createManualTime();
  const peerId = 3 - ownId;
  const peer = { name: `node-${peerId}`, cluster: null, nodeId: peerId };
  const dialed: ScriptedConnection[] = [];
  const connect = async (): Promise<Connection> => {
    const connection = new ScriptedConnection(peer, response);
    dialed.push(connection);
    return connection;
  };
  const failures: number[] = [];
  const observer = {
    admit: () => true,
    findOtherAddress: () => undefined,
    dialed: noop,
    disconnected: () => failures.push(time.clock.now()),
    isAddressOf: () => false,
  };
  const dependencies = {
    ...time,
    transport: { connect } as unknown as Transport,
    random: createRandom(1),
    logger,
  };
  const link = new PeerLink(
    peerId,
    { id: ownId, incarnation: 7, knownPeers: createEmptyKnownPeers() },
    { ...dependencies, backoff: { minMs: 100, maxMs: 2_000 } },
    observer,
  );
  link.moveTo("10.0.0.2:7001");
  return { time, link, dialed, failures, inbound: () => new ScriptedConnection(peer, null) };
}

const hello = (incarnation: number, helloCount: number): Handshake => ({
  kind: "hello",
  incarnation,
  helloCount,
  storageId: 0,
  clusterId: 0,
  membersHash: 0,
  stateMachineHash: 0,
  hasHistory: false,
  firstStorageId: 0,
  bootstrapStorageId: 0,
});

describe("the PeerLink handshake", () => {
  it("waits for a refresh while bytes arrive, and closes the connection once they stop", () => {
    const { time, link, inbound } = createHarness(1, null);
    const connection = inbound();
    const stats = connection.stats();
    connection.stats = () => stats;
    link.acceptHello(connection, hello(9, 1));
    link.refresh();
    for (let second = 0; second < 20; second++) {
      stats.bytesReceived += 100;
      time.advance(1_000);
    }
    expect(connection.closes).toEqual([]);
    time.advance(5_000);
    expect(connection.closes).toMatchObject([{ code: noResponse }]);
  });

  it("does not use a dialed connection until the peer accepts it", async () => {
    const { link, dialed } = createHarness(1, null);
    link.dial();
    await drainMicrotasks();
    expect(link.connection).toBeNull();
    expect(dialed[0]?.streams[0]?.written).toEqual([encodeHandshakeBytes("hello", 7, 1)]);
    dialed[0]?.streams[0]?.deliver(encodeHandshakeBytes("accept", 9, 0));
    await drainMicrotasks();
    expect(link.connection).toBe(dialed[0]);
  });

  it("prefers the lower node ID's connection when both sides have sent a hello", async () => {
    for (const ownId of [1, 2] as const) {
      const { link, dialed, failures, inbound } = createHarness(ownId, null);
      link.dial();
      await drainMicrotasks();
      const theirs = inbound();
      const response = link.acceptHello(theirs, hello(9, 1));
      expect(response).toMatchObject({
        kind: ownId === 1 ? "yield" : "accept",
        incarnation: 7,
        helloCount: 1,
      });
      expect(link.connection).toBe(ownId === 1 ? null : theirs);
      expect(dialed[0]?.closes).toEqual(
        ownId === 1
          ? []
          : [{ code: superseded, reason: "using the connection dialed by the peer" }],
      );
      expect(failures).toEqual([]);
    }
  });

  it("accepts the peer's connection during its own dial, and closes its own", async () => {
    const { link, dialed, inbound } = createHarness(1, encodeHandshakeBytes("accept", 9, 0));
    link.dial();
    const theirs = inbound();
    expect(link.acceptHello(theirs, hello(9, 1)).kind).toBe("accept");
    await drainMicrotasks();
    expect(link.connection).toBe(theirs);
    expect(dialed[0]?.closes).toMatchObject([{ code: superseded }]);
    expect(dialed[0]?.streams).toEqual([]);
  });

  it("accepts a new directory without dialing the member's address", async () => {
    const { link, inbound } = createHarness(1, null);
    link.moveTo(null);
    const original = inbound();
    link.acceptHello(original, { ...hello(8, 1), storageId: 1, clusterId: 5 });
    original.close(0, "stopped");
    await drainMicrotasks();
    const empty = { ...hello(9, 1), storageId: 2 };
    expect(link.acceptHello(inbound(), empty).kind).toBe("accept");
  });

  it("responds to a probe without using its connection", () => {
    const { link, inbound } = createHarness(1, null);
    const original = inbound();
    link.acceptHello(original, hello(8, 1));
    expect(link.acceptHello(inbound(), { ...hello(8, 2), kind: "probe" }).kind).toBe("yield");
    expect(link.connection).toBe(original);
  });

  it("sends one probe at a time, and closes one that gets no response", async () => {
    const { time, link, dialed } = createHarness(1, null);
    expect([link.confirmAddress(5), link.confirmAddress(5)]).toEqual([false, false]);
    await drainMicrotasks();
    time.advance(5_001);
    await drainMicrotasks();
    expect(dialed.map(({ closes }) => closes.length)).toEqual([1]);
  });

  it.each(["expires", "moves"])("confirms a directory until the address %s", async (event) => {
    const storageId = Number.MAX_SAFE_INTEGER;
    const { time, link } = createHarness(1, encodeHandshakeBytes("yield", 9, 0, storageId));
    link.confirmAddress(storageId);
    await drainMicrotasks();
    expect(link.confirmAddress(storageId)).toBe(true);
    expect(link.confirmAddress(storageId - 2 ** 52)).toBe(false);
    if (event === "expires") time.advance(5_000);
    else link.moveTo("elsewhere:7001");
    expect(link.confirmAddress(storageId)).toBe(false);
  });

  it("distinguishes a delayed hello from that of a peer that lost the connection", async () => {
    const { link, dialed, failures, inbound } = createHarness(
      1,
      encodeHandshakeBytes("accept", 9, 4),
    );
    link.dial();
    await drainMicrotasks();
    expect(link.acceptHello(inbound(), hello(9, 4)).kind).toBe("yield");
    expect(link.connection).toBe(dialed[0]);
    const theirs = inbound();
    expect(link.acceptHello(theirs, hello(9, 5)).kind).toBe("accept");
    expect(link.connection).toBe(theirs);
    expect(dialed[0]?.closes).toMatchObject([{ code: superseded }]);
    // Messages in flight on the old connection are lost, which is reported as a failure.
    expect(failures).toHaveLength(1);
    await drainMicrotasks();
    expect(link.connection).toBe(theirs);
  });

  it("accepts a hello from a restarted peer regardless of its hello count", async () => {
    const { link, inbound } = createHarness(1, encodeHandshakeBytes("accept", 9, 4));
    link.dial();
    await drainMicrotasks();
    const theirs = inbound();
    expect(link.acceptHello(theirs, hello(10, 1)).kind).toBe("accept");
    expect(link.connection).toBe(theirs);
  });

  it("waits for the peer's connection after a yield, and redials if none arrives", async () => {
    const { time, link, dialed, failures } = createHarness(2, encodeHandshakeBytes("yield", 9, 1));
    link.dial();
    await drainMicrotasks();
    expect(dialed[0]?.closes).toMatchObject([{ code: superseded }]);
    expect(failures).toEqual([]);
    link.dial();
    expect(dialed).toHaveLength(1);
    time.advance(101);
    link.dial();
    expect(dialed).toHaveLength(2);
  });

  it.each([
    ["never responds", (stream: ScriptedStream | undefined) => void stream],
    ["breaks the stream", (stream: ScriptedStream | undefined) => stream?.break()],
    [
      "sends a truncated response",
      (stream: ScriptedStream | undefined) => stream?.deliver(Uint8Array.of(1, 2, 3)),
    ],
    [
      "responds with a hello",
      (stream: ScriptedStream | undefined) => stream?.deliver(encodeHandshakeBytes("hello", 9, 1)),
    ],
    [
      "responds with invalid bytes",
      (stream: ScriptedStream | undefined) => stream?.deliver(new Uint8Array(9).fill(99)),
    ],
    [
      "sends a response of the wrong length",
      (stream: ScriptedStream | undefined) => stream?.deliver(new Uint8Array(10)),
    ],
  ])("closes the connection if the peer %s", async (_what, behave) => {
    const { time, link, dialed, failures } = createHarness(1, null);
    link.dial();
    await drainMicrotasks();
    behave(dialed[0]?.streams[0]);
    await drainMicrotasks();
    time.advance(5_001);
    expect(dialed[0]?.closes).toMatchObject([{ code: noResponse }]);
    expect(link.connection).toBeNull();
    expect(failures).toHaveLength(1);
  });

  it("accepts no connection after close()", async () => {
    const { link, dialed, inbound } = createHarness(1, null);
    link.dial();
    await drainMicrotasks();
    link.close();
    expect(dialed[0]?.closes).toHaveLength(1);
    expect(link.acceptHello(inbound(), hello(9, 1)).kind).toBe("yield");
    expect(link.connection).toBeNull();
  });

  it("resets a stream that does not start with a hello", async () => {
    for (const input of [
      encodeHandshakeBytes("accept", 9, 1),
      new Uint8Array(18).fill(77),
      Uint8Array.of(0),
      new Uint8Array(100_000),
    ]) {
      const stream = new ScriptedStream();
      let handlerCalls = 0;
      acceptHandshake(stream, () => {
        handlerCalls += 1;
        return { ...hello(1, 0), kind: "accept" };
      });
      stream.deliver(input);
      await drainMicrotasks();
      expect(handlerCalls).toBe(0);
      expect(stream.terminations).toContain("reset 1");
      expect(stream.written).toEqual([]);
    }
  });
});
