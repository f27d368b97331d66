import { randomBytes } from "node:crypto";
import { connect as connectTcp, type Socket } from "node:net";
import { type ConnectionOptions, connect as connectTls } from "node:tls";
import { type IssuedCertificate, identifyForCluster } from "@octopii/certificates";
import type { Identify, Listener, TlsCredentials, Transport } from "@octopii/interfaces";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { createTcpTransport } from "../src/index.ts";
import { parseTarget } from "./raw-peer.ts";
import {
  acceptAny,
  createCertificates,
  getRejection,
  steadyTime,
  turns,
  until,
} from "./support.ts";

const { cluster, good, trusted, invalid } = await createCertificates();

/** Certificates that must be rejected, with the expected reasons. */
const cases = {
  "from another authority": { own: invalid.otherAuthority, reason: /unknown authority/ },
  "that is self-signed": { own: invalid.selfSigned, reason: /unknown authority/ },
  "that has expired": { own: invalid.expired, reason: /expired/ },
  "that is not valid yet": { own: invalid.notYetValid, reason: /not yet valid/ },
  "from another cluster": { own: invalid.otherCluster, reason: /cluster 'lagoon'/ },
  "issued for a client": { own: invalid.client, reason: /usage|name/ },
};

function transport(
  own: IssuedCertificate,
  identify: Identify = identifyForCluster({ cluster: "reef" }),
  authorities = trusted,
) {
  const credentials: TlsCredentials = { ...own, authorities };
  return createTcpTransport(
    { credentials, identify, handshakeTimeoutMs: 300, connectTimeoutMs: 2_000 },
    steadyTime,
  );
}

describe("a listener", () => {
  let server: Transport;
  let listener: Listener;
  let accepted = 0;

  beforeAll(async () => {
    server = transport(good);
    listener = await server.listen({ address: "127.0.0.1:0", onConnection: () => (accepted += 1) });
  });
  afterAll(() => server.close());

  const rejected = Object.entries(cases).filter(([name]) => name !== "issued for a client");
  it.each(rejected)(
    "rejects a certificate %s and reports the reason",
    async (_name, { own, reason }) => {
      const dialer = transport(own, acceptAny);
      const error: unknown = await dialer
        .connect(listener.address)
        .catch((reason: unknown) => reason);
      expect(getRejection(error)).toEqual({ by: "remote", reason: expect.stringMatching(reason) });
      await dialer.close();
      expect(accepted).toBe(0);
    },
  );

  it.each([
    ["no certificate", {}],
    ["no application protocol", { ALPNProtocols: [], ...good }],
    ["an unknown application protocol", { ALPNProtocols: ["h2"], ...good }],
    ["TLS 1.2", { minVersion: "TLSv1.2", maxVersion: "TLSv1.2", ...good }],
  ] satisfies [string, ConnectionOptions][])("rejects %s", async (_name, options) => {
    const { certificate, privateKey, ...rest } = options as ConnectionOptions &
      Partial<IssuedCertificate>;
    const { host, port } = parseTarget(listener.address);
    const keys = certificate === undefined ? {} : { cert: certificate, key: privateKey ?? "" };
    const socket = connectTls({
      host,
      port,
      rejectUnauthorized: false,
      ALPNProtocols: ["octopii-tcp/1"],
      ...keys,
      ...rest,
    });
    socket.on("error", () => undefined);
    socket.on("data", () => undefined);
    await waitForClose(socket);
    expect(accepted).toBe(0);
  });

  it.each([
    ["plain bytes", Buffer.from("GET / HTTP/1.1\r\n\r\n")],
    ["random bytes", randomBytes(10_000)],
    ["a truncated handshake", Buffer.from([22, 3, 1, 2, 0, 1, 0, 1, 252, 3, 3])],
    ["nothing", Buffer.alloc(0)],
  ])("drops a connection that sends %s", async (_name, bytes) => {
    const { host, port } = parseTarget(listener.address);
    const socket = connectTcp(port, host);
    socket.on("error", () => undefined);
    if (bytes.length > 0) socket.write(bytes);
    socket.resume();
    await waitForClose(socket);
    expect(accepted).toBe(0);
  });

  it("drops a handshake that is replayed from another connection", async () => {
    const { host, port } = parseTarget(listener.address);
    const sent: Buffer[] = [];
    const recording = connectTcp(port, host);
    const write = recording.write.bind(recording);
    recording.write = ((chunk: Uint8Array, ...rest: []) => {
      sent.push(Buffer.from(chunk));
      return write(chunk, ...rest);
    }) as typeof recording.write;
    // TLS runs over a generic duplex rather than the socket, so that every byte goes through
    // `write`.
    const { Duplex } = await import("node:stream");
    // Node.js documents this pair as an argument, but its types allow only web streams.
    const duplex = Duplex.from({ readable: recording, writable: recording } as never);
    const tls = connectTls({
      socket: duplex,
      rejectUnauthorized: false,
      cert: good.certificate,
      key: good.privateKey,
      ALPNProtocols: ["octopii-tcp/1"],
    });
    tls.on("error", () => undefined);
    await new Promise((resolve) => tls.once("secureConnect", resolve));
    await turns();
    expect(sent.length).toBeGreaterThan(0);
    tls.destroy();
    recording.destroy();
    const replay = connectTcp(port, host);
    replay.on("error", () => undefined);
    replay.resume();
    replay.write(Buffer.concat(sent));
    await waitForClose(replay);
    expect(accepted).toBe(0);
  });

  it("still serves a valid node afterwards", async () => {
    const dialer = transport(await cluster.node(2));
    const connection = await dialer.connect(listener.address);
    expect(connection.peer.nodeId).toBe(1);
    await until(() => accepted === 1);
    await dialer.close();
  });
});

describe("a dialer", () => {
  const rejected = Object.entries(cases);
  it.each(rejected)(
    "rejects a certificate %s and reports the reason",
    async (_name, { own, reason }) => {
      let accepted = 0;
      const server = transport(own, acceptAny);
      const listener = await server.listen({
        address: "127.0.0.1:0",
        onConnection: () => (accepted += 1),
      });
      const dialer = transport(good);
      const error: unknown = await dialer
        .connect(listener.address)
        .catch((reason: unknown) => reason);
      expect(getRejection(error)).toEqual({ by: "local", reason: expect.stringMatching(reason) });
      await dialer.close();
      await server.close();
      expect(accepted).toBe(0);
    },
  );

  it("rejects an unexpected node ID", async () => {
    const server = transport(await cluster.node(3), acceptAny);
    const listener = await server.listen({ address: "127.0.0.1:0", onConnection: () => undefined });
    const onlyNode2 = identifyForCluster({ cluster: "reef" });
    const dialer = transport(good, (chain) => {
      const verdict = onlyNode2(chain);
      return verdict.accepted && verdict.peer.nodeId !== 2
        ? { accepted: false, reason: "node 2 was expected" }
        : verdict;
    });
    const error: unknown = await dialer
      .connect(listener.address)
      .catch((reason: unknown) => reason);
    expect(getRejection(error)).toEqual({ by: "local", reason: "node 2 was expected" });
    await dialer.close();
    await server.close();
  });
});

function waitForClose(socket: Socket): Promise<void> {
  return new Promise((resolve) => void socket.once("close", () => resolve()));
}
