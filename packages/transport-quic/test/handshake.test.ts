import { randomBytes } from "node:crypto";
import { createSocket, type Socket } from "node:dgram";
import { once } from "node:events";
import type { Connection } from "@matrixai/quic/native/types.js";
import { type IssuedCertificate, identifyForCluster } from "@octopii/certificates";
import type { Identify, Listener, Transport } from "@octopii/interfaces";
import { afterAll, afterEach, beforeAll, describe, expect, it } from "vitest";
import { createQuicTransport } from "../src/index.ts";
import { nodeUdpSockets } from "../src/io/udp-socket.ts";
import type { QuicTransportDependencies } from "../src/quic-transport.ts";
import { getPort, plainSocket } from "./plain-socket.ts";
import { RawClient, type RawClientOptions } from "./raw-client.ts";
import { acceptAny, createCertificates, getRejection, steadyTime, until } from "./support.ts";

const { cluster, good, trusted, invalid } = await createCertificates();

/** Certificates that must be rejected, with the expected reasons. */
const invalidCertificates = {
  "from another authority": { own: invalid.otherAuthority, reason: /TLS alert (42|48|51), / },
  "that is self-signed": { own: invalid.selfSigned, reason: /TLS alert (42|46|48), / },
  "that has expired": { own: invalid.expired, reason: /expired/ },
  "that is not valid yet": { own: invalid.notYetValid, reason: /not yet valid|TLS alert 42/ },
  "from another cluster": { own: invalid.otherCluster, reason: /cluster 'lagoon'/ },
  "issued for a client": { own: invalid.client, reason: /TLS alert/ },
};

function transport(
  own: IssuedCertificate,
  identify: Identify = identifyForCluster({ cluster: "reef" }),
  dependencies: QuicTransportDependencies = {},
) {
  const credentials = { ...own, authorities: trusted };
  return createQuicTransport(
    { credentials, identify, handshakeTimeoutMs: 300, connectTimeoutMs: 3_000 },
    { ...steadyTime, ...dependencies },
  );
}

const getFailure = (dial: Promise<unknown>) =>
  dial.then(() => null).catch((error: unknown) => error);

describe("a listener", () => {
  let server: Transport;
  let listener: Listener;
  let accepted = 0;
  const clients: RawClient[] = [];
  const sockets: Socket[] = [];

  beforeAll(async () => {
    server = transport(good);
    listener = await server.listen({ address: "127.0.0.1:0", onConnection: () => (accepted += 1) });
  });
  afterEach(async () => {
    await Promise.all(clients.splice(0).map((client) => client.stop()));
    for (const socket of sockets.splice(0)) socket.close();
    expect(accepted).toBe(0);
  });
  afterAll(() => server.close());

  const rejected = Object.entries(invalidCertificates).filter(
    ([name]) => name !== "issued for a client",
  );
  it.each(rejected)(
    "rejects a certificate %s and reports the reason",
    async (_name, { own, reason }) => {
      const dialer = transport(own, acceptAny);
      expect(getRejection(await getFailure(dialer.connect(listener.address)))).toEqual({
        by: "remote",
        reason: expect.stringMatching(reason),
      });
      await dialer.close();
    },
  );

  const start = async (options: RawClientOptions) => {
    const client = await RawClient.start(
      listener.address,
      { ...good, authorities: trusted },
      options,
    );
    clients.push(client);
    return client;
  };

  it.each([
    ["no certificate", { withoutCertificate: true }, 116],
    ["an unknown application protocol", { applicationProtocol: "h3" }, 120],
  ])("rejects %s", async (_name, options, alert) => {
    const client = await start(options);
    expect(await client.closed()).toMatchObject({ application: false, code: 0x100 + alert });
  });

  it("rejects a resumed TLS session, which skips certificate verification", async () => {
    const connections: Connection[] = [];
    await start({ onNative: (connection) => void connections.push(connection) });
    const session = (): Uint8Array | null => connections[0]?.session() ?? null;
    await until(() => session() !== null);
    const resuming = await start({
      onNative: (connection) => connection.setSession(session() ?? new Uint8Array(0)),
    });
    expect(await resuming.closed()).toMatchObject({ reason: expect.stringContaining("resumed") });
  });

  const plain = async (...datagrams: Uint8Array[]) => {
    const socket = await plainSocket();
    sockets.push(socket);
    let responses = 0;
    socket.on("message", () => (responses += 1));
    for (const datagram of datagrams) socket.send(datagram, getPort(listener.address), "127.0.0.1");
    await new Promise((resolve) => setTimeout(resolve, 60));
    return responses;
  };

  it("drops plain text, random bytes and empty datagrams", async () => {
    const random = Array.from({ length: 50 }, () =>
      Uint8Array.from(randomBytes(1_200)).map((byte, i) => (i === 0 ? byte & 0x3f : byte)),
    );
    expect(
      await plain(Buffer.from("GET / HTTP/1.1\r\n\r\n"), new Uint8Array(0), ...random),
    ).toBeLessThanOrEqual(random.length);
  });

  it("drops a truncated or replayed handshake", async () => {
    const sent: Uint8Array[] = [];
    const recording: QuicTransportDependencies = {
      sockets: {
        ...nodeUdpSockets,
        open: async (options) => {
          const socket = await nodeUdpSockets.open(options);
          return {
            host: socket.host,
            port: socket.port,
            acquire: () => socket.acquire(),
            release: (buffer) => socket.release(buffer),
            close: () => socket.close(),
            send: (buffer, length, host, port) => {
              sent.push(buffer.slice(0, length));
              socket.send(buffer, length, host, port);
            },
          };
        },
      },
    };
    const dialer = transport(await cluster.node(2), undefined, recording);
    await dialer.connect(listener.address);
    await dialer.close();
    await until(() => accepted === 1);
    accepted = 0;
    expect(sent.length).toBeGreaterThan(3);
    await plain(...sent, ...sent);
    // Only the second Initial, whose token is bound to another address.
    await plain(...sent.slice(1, 2));
    await plain(...sent.map((datagram) => datagram.subarray(0, datagram.length >> 1)));
  });

  it("still serves a valid node afterwards", async () => {
    const dialer = transport(await cluster.node(2));
    expect((await dialer.connect(listener.address)).peer.nodeId).toBe(1);
    await until(() => accepted === 1);
    accepted = 0;
    await dialer.close();
  });
});

describe("a dialer", () => {
  it.each(Object.entries(invalidCertificates))(
    "rejects a certificate %s and reports the reason",
    async (_name, { own, reason }) => {
      let accepted = 0;
      const server = transport(own, acceptAny);
      const listener = await server.listen({
        address: "127.0.0.1:0",
        onConnection: () => (accepted += 1),
      });
      const dialer = transport(good);
      expect(getRejection(await getFailure(dialer.connect(listener.address)))).toEqual({
        by: "local",
        reason: expect.stringMatching(reason),
      });
      await Promise.all([dialer.close(), server.close()]);
      expect(accepted).toBe(0);
    },
  );

  it("rejects an unexpected node ID", async () => {
    const server = transport(await cluster.node(3), acceptAny);
    const listener = await server.listen({ address: "127.0.0.1:0", onConnection: () => undefined });
    const ours = identifyForCluster({ cluster: "reef" });
    const dialer = transport(good, (chain) => {
      const verdict = ours(chain);
      return verdict.accepted && verdict.peer.nodeId !== 2
        ? { accepted: false, reason: "node 2 was expected" }
        : verdict;
    });
    expect(getRejection(await getFailure(dialer.connect(listener.address)))).toEqual({
      by: "local",
      reason: "node 2 was expected",
    });
    await Promise.all([dialer.close(), server.close()]);
  });

  it("times out on a socket that responds with random bytes", async () => {
    const noise = createSocket("udp4", (_datagram, { port }) =>
      noise.send(randomBytes(1_200), port, "127.0.0.1"),
    );
    noise.bind(0, "127.0.0.1");
    await once(noise, "listening");
    const dialer = transport(good);
    const error = await getFailure(
      dialer.connect(`127.0.0.1:${noise.address().port}`, { timeoutMs: 300 }),
    );
    expect(error).toMatchObject({ code: "OCTOPII_TRANSPORT_UNREACHABLE" });
    await dialer.close();
    noise.close();
  });
});
