import { X509Certificate } from "node:crypto";
import { createManualTime, createRandom } from "@octopii/testing";
import { transportCodes } from "@octopii/transport-common";
import { describe, expect, it } from "vitest";
import type { TlsServer, TlsSocket, TlsSockets } from "../src/dependencies.ts";
import { resolveTcpTransportOptions } from "../src/options.ts";
import { TcpTransport } from "../src/tcp-transport.ts";
import { encodeHello } from "../src/wire/frame.ts";
import { collectingLogger, createCluster, getNodeOptions } from "./support.ts";

const options = await getNodeOptions(await createCluster(), 1);
const microtasks = async (): Promise<void> => {
  for (let i = 0; i < 20; i++) await Promise.resolve();
};

/** A socket that emits only the events that the test triggers. */
function idleSocket(overrides: Partial<TlsSocket> = {}): TlsSocket {
  return {
    remoteAddress: "10.0.0.2:7001",
    isSilent: false,
    onSecure: null,
    onDrain: null,
    onData: null,
    onClose: null,
    peerChain: () => [new X509Certificate(options.credentials.certificate).raw],
    send: () => true,
    end: () => undefined,
    destroy: () => undefined,
    ...overrides,
  };
}

describe("an internal error", () => {
  it("is logged and closes its connection without escaping the callback", async () => {
    const time = createManualTime();
    const logger = collectingLogger();
    let faulty = false;
    const socket = idleSocket({
      send: () => {
        if (faulty) throw new Error("a fault");
        return true;
      },
    });
    const sockets: TlsSockets = {
      createContext: (settings) => ({ settings }),
      connect: () => socket,
      listen: () => Promise.reject(new Error("not supported")),
    };
    const identify = () => ({
      accepted: true as const,
      peer: { name: "node-2", cluster: null, nodeId: 2 },
    });
    const transport = new TcpTransport(
      resolveTcpTransportOptions({ ...options, identify }),
      { ...time, random: createRandom(1), logger },
      sockets,
    );
    const dialed = transport.connect("10.0.0.2:7001");
    await microtasks();
    socket.onSecure?.(null);
    socket.onData?.(
      encodeHello({
        maxFrameBytes: 65_536,
        streamWindowBytes: 65_536,
        connectionWindowBytes: 65_536,
        streams: 10,
      }),
    );
    const connection = await dialed;
    time.advance(1);
    faulty = true;
    connection.openStream("p").write(new Uint8Array(10));
    // An exception that escaped from the microtask would fail the test run.
    await microtasks();
    socket.onClose?.(null);
    expect(await connection.closed).toMatchObject({ by: "error", code: transportCodes.failure });
    expect(logger.errors).toHaveLength(1);
  });
});

describe("closing a transport while a listener is being opened", () => {
  it("waits for the listener to close", async () => {
    let opened: (server: TlsServer) => void = () => undefined;
    let closedServers = 0;
    const sockets: TlsSockets = {
      createContext: (settings) => ({ settings }),
      connect: () => idleSocket(),
      listen: () =>
        new Promise((resolve) => {
          opened = resolve;
        }),
    };
    const transport = new TcpTransport(
      resolveTcpTransportOptions(options),
      { ...createManualTime(), random: createRandom(1) },
      sockets,
    );
    const listening = transport
      .listen({ address: "127.0.0.1:0", onConnection: () => undefined })
      .catch((error: unknown) => error);
    await microtasks();
    let isClosed = false;
    const closed = transport.close().then(() => {
      isClosed = true;
    });
    await microtasks();
    expect(isClosed).toBe(false);
    opened({
      host: "127.0.0.1",
      port: 1,
      close: async () => {
        closedServers += 1;
      },
    });
    await closed;
    expect(closedServers).toBe(1);
    expect(await listening).toMatchObject({ code: "OCTOPII_TRANSPORT_CLOSED" });
  });
});
