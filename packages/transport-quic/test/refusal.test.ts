import { describe, expect, it, onTestFinished, vi } from "vitest";
import type { EngineConnection, QuicEngine } from "../src/dependencies.ts";
import { loadNativeEngine } from "../src/index.ts";
import { measureHandshakePackets } from "../src/wire/packet.ts";
import { RawClient } from "./raw-client.ts";
import { createNodes, getNodeOptions, until } from "./support.ts";

const nodes = createNodes();
const refuse = (): string => "not a member";
const refused = {
  code: "OCTOPII_TRANSPORT_HANDSHAKE_FAILED",
  details: { reason: "not a member" },
};

/** Wraps the engine to record whether it gets anything but handshake packets, and stream data. */
function watchEngine() {
  const seen = { otherPackets: false, streamData: false };
  const watch = (connection: EngineConnection): EngineConnection => {
    const receive = connection.receive.bind(connection);
    connection.receive = (datagram) => {
      seen.otherPackets ||= measureHandshakePackets(datagram) < datagram.length;
      const result = receive(datagram);
      seen.streamData ||= connection.isReadable();
      return result;
    };
    return connection;
  };
  const loadEngine = async (): Promise<QuicEngine> => {
    const engine = await loadNativeEngine();
    return {
      createContext(settings) {
        const context = engine.createContext(settings);
        return {
          connect: (...parameters) => watch(context.connect(...parameters)),
          accept: (...parameters) => watch(context.accept(...parameters)),
          retry: context.retry.bind(context),
        };
      },
    };
  };
  return { seen, loadEngine };
}

async function listen(findRefusal: () => string | null) {
  const { seen, loadEngine } = watchEngine();
  const transport = await nodes.node(1, { findRefusal }, { loadEngine });
  const { address } = await transport.listen({ address: "127.0.0.1:0", onConnection: vi.fn() });
  return { seen, address };
}

describe("findRefusal on QUIC", () => {
  it.each([
    ["coalesced with", false],
    ["sent before", true],
  ])("keeps 1-RTT packets %s the end of the handshake from the engine", async (_, isEarly) => {
    const { seen, address } = await listen(refuse);
    const client = await RawClient.start(
      address,
      (await getNodeOptions(nodes.cluster, 2)).credentials,
    );
    onTestFinished(() => client.stop());
    const { engine } = client;
    const send = engine.send.bind(engine);
    const delayed: Uint8Array[] = [];
    let hasCoalesced = false;
    engine.send = (out) => {
      const next = delayed.shift();
      if (next !== undefined) out.set(next);
      if (next !== undefined) return next.length;
      if (engine.isEstablished() && !hasCoalesced) engine.streamSend(2, Uint8Array.of(1), false);
      const length = send(out);
      const whole = Uint8Array.from(out.subarray(0, length));
      const split = measureHandshakePackets(whole);
      if (!engine.isEstablished() || split === 0 || split === length) return length;
      hasCoalesced = true;
      if (!isEarly) return length;
      delayed.push(whole);
      out.set(whole.subarray(split));
      return length - split;
    };
    expect(await client.closed()).toMatchObject({ application: true, reason: "not a member" });
    expect(hasCoalesced).toBe(true);
    expect(seen).toEqual({ otherPackets: false, streamData: false });
  });

  it("fails the dial of a refused peer, and admits the peer later", async () => {
    const findRefusal = vi.fn<() => string | null>(() => null).mockImplementationOnce(refuse);
    const { seen, address } = await listen(findRefusal);
    const dialer = await nodes.node(2);
    await expect(dialer.connect(address)).rejects.toMatchObject(refused);
    expect(seen).toEqual({ otherPackets: false, streamData: false });
    await dialer.connect(address);
    expect(seen).toEqual({ otherPackets: true, streamData: true });
  });

  it.each([
    ["returns nothing", () => undefined],
    ["returns a promise", () => Promise.reject(new Error("EIO"))],
    ["throws", () => JSON.parse("")],
  ])("refuses the peer if it %s", async (_, findRefusal) => {
    const { seen, address } = await listen(findRefusal as never);
    await expect((await nodes.node(2)).connect(address)).rejects.toThrow("findRefusal() failed");
    expect(nodes.logger.errors.splice(0)).toMatchObject([{ error: expect.any(Error) }]);
    expect(seen).toEqual({ otherPackets: false, streamData: false });
  });

  it("protects a dialer from the listener", async () => {
    const { address } = await listen(() => null);
    const { seen, loadEngine } = watchEngine();
    const dialer = await nodes.node(2, { findRefusal: refuse }, { loadEngine });
    await expect(dialer.connect(address)).rejects.toMatchObject(refused);
    expect(seen).toEqual({ otherPackets: false, streamData: false });
  });

  it("closes an open connection once its peer is refused", async () => {
    let reason: string | null = null;
    const { listener, accepted } = await nodes.listening({
      findRefusal: () => reason,
      idleTimeoutMs: 2_000,
    });
    const connection = await (await nodes.node(2)).connect(listener.address);
    await until(() => accepted.length === 1);
    reason = "removed";
    expect(await connection.closed).toMatchObject({ reason });
  }, 20_000);
});

describe("measureHandshakePackets", () => {
  const long = (type: number, ...rest: number[]) => [0xc0 | (type << 4), 0, 0, 0, 1, 0, 0, ...rest];
  const [initial, handshake] = [long(0, 1, 9, 2, 7, 7), long(2, 1, 7)];

  it.each([
    ["a 1-RTT packet", [0x40, 1, 2]],
    ["a 0-RTT packet", [...long(1, 1, 7), ...handshake]],
    ["a truncated packet", long(2, 5, 7)],
    ["a Retry", long(3, 0)],
    ["another version", [0xe0, 0, 0, 0, 2, 0, 0, 1, 7]],
    ["the end of the datagram", []],
  ])("stops at %s", (_, rest) => {
    const datagram = Uint8Array.of(...initial, ...handshake, ...rest);
    expect(measureHandshakePackets(datagram)).toBe(initial.length + handshake.length);
  });
});
