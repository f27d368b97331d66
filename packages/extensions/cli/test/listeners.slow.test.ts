import { randomBytes } from "node:crypto";
import { createSocket } from "node:dgram";
import { once } from "node:events";
import { request } from "node:http";
import { connect, type Socket } from "node:net";
import { text } from "node:stream/consumers";
import { connect as connectTls } from "node:tls";
import { createAuthority, identifyForCluster, issueNodeCertificate } from "@octopii/certificates";
import { noopLogger } from "@octopii/common";
import { serveHttp } from "@octopii/http";
import type { Logger, TlsCredentials } from "@octopii/interfaces";
import { reservePort } from "@octopii/test-helpers/reserve-ports";
import { createQuicTransport } from "@octopii/transport-quic";
import { createTcpTransport } from "@octopii/transport-tcp";
import { afterAll, describe, expect, it, type TestContext, vi } from "vitest";
import { serveDataDashboard } from "../src/dashboard/serve-data-dashboard.ts";
import { serveAppProxy } from "../src/dev/app-proxy.ts";

const cluster = "test";
const host = "127.0.0.1";
const address = `${host}:0`;
const authority = await createAuthority({ cluster });

async function issue(issuer: typeof authority): Promise<TlsCredentials> {
  const subject = { cluster, nodeId: 1, name: "n" };
  return { ...(await issueNodeCertificate(issuer, subject)), authorities: authority.certificate };
}

const trusted = await issue(authority);
const untrusted = await issue(await createAuthority({ cluster }));
const application = await serveHttp((_, response) => response.end(), 0);

afterAll(() => application.close());

interface Started {
  readonly url: string;
  /** Resolves if the listener serves a client with these credentials. */
  probe(credentials?: TlsCredentials): Promise<unknown>;
  close(): Promise<void>;
}

interface ListenerCase {
  readonly name: string;
  start(logger: Logger): Promise<Started>;
  readonly isUdp?: true;
  readonly isHttp?: true;
  /** Set if the listener uses TLS. */
  readonly alpn?: string;
  /** How many silent TCP connections it keeps. */
  readonly maxSilent?: number;
  /** A path that parses a JSON body. */
  readonly jsonPath?: string;
}

const getPort = (url: string): number => Number(new URL(url).port);
const toTls = ({ certificate, privateKey, authorities }: TlsCredentials) => ({
  cert: certificate,
  key: privateKey,
  ca: authorities,
});

async function send(url: string, options: object = {}, body?: string) {
  const outgoing = request(url, { agent: false, ...options });
  const [response] = await once(outgoing.on("error", () => undefined).end(body), "response");
  return { status: response.statusCode, body: await text(response) };
}

function withProbe(server: Omit<Started, "probe">): Started {
  const probe = async () => expect((await send(server.url)).status).toBe(200);
  return { ...server, probe };
}

const startTransport =
  (create: typeof createTcpTransport | typeof createQuicTransport) =>
  async (logger: Logger): Promise<Started> => {
    const identify = identifyForCluster({ cluster });
    const server = create({ credentials: trusted, identify }, { logger });
    const bound = await server.listen({ address, onConnection: () => undefined });
    const probe = async (credentials = trusted) => {
      const client = create({ credentials, identify });
      try {
        return await client.connect(bound.address, { timeoutMs: 20_000 });
      } finally {
        await client.close();
      }
    };
    return { url: `octopii://${bound.address}`, probe, close: () => server.close() };
  };

const listeners: readonly ListenerCase[] = [
  {
    name: "the TCP transport",
    start: startTransport(createTcpTransport),
    alpn: "octopii-tcp/1",
    maxSilent: 128,
  },
  { name: "the QUIC transport", start: startTransport(createQuicTransport), isUdp: true },
  {
    name: "serveHttp()",
    start: async () => withProbe(await serveHttp((_, response) => response.end(), 0)),
    isHttp: true,
    maxSilent: 256,
  },
  {
    name: "the dashboard",
    start: async () => withProbe(await serveDataDashboard({} as never, () => undefined, "0")),
    isHttp: true,
    maxSilent: 256,
    jsonPath: "api/tables",
  },
  {
    name: "the proxy of octopii dev",
    start: async () =>
      withProbe(await serveAppProxy(await reservePort(), () => [getPort(application.url)])),
    isHttp: true,
    maxSilent: 2_048,
  },
];

async function start(listener: ListenerCase, { onTestFinished }: TestContext, logger = noopLogger) {
  const server = await listener.start(logger);
  onTestFinished(() => server.close());
  return { ...server, port: getPort(server.url) };
}

const waitForClose = (socket: Socket): Promise<unknown> =>
  new Promise((resolve) =>
    socket
      .on("error", () => undefined)
      .on("close", resolve)
      .resume(),
  );

describe.each(listeners)("$name", (listener) => {
  const { isUdp, isHttp, alpn, maxSilent, jsonPath } = listener;

  it("serves a client after garbage, and bounds its warnings", async (context) => {
    const warn = vi.fn();
    const { port, probe } = await start(listener, context, { ...noopLogger, warn });
    const udp = createSocket("udp4");
    for (let count = 0; count < 100; count++) {
      const garbage = randomBytes(1_200);
      if (isUdp) await new Promise((resolve) => udp.send(garbage, port, host, resolve));
      else await waitForClose(connect(port, host).end(garbage));
    }
    udp.close();
    await probe();
    expect(warn.mock.calls.length).toBeLessThanOrEqual(64);
  });

  if (alpn || isUdp)
    it("warns once about a peer that keeps offering an untrusted certificate", async (context) => {
      const warn = vi.fn();
      const { probe } = await start(listener, context, { ...noopLogger, warn });
      for (let count = 0; count < 3; count++) await expect(probe(untrusted)).rejects.toThrow();
      await probe();
      const fields = { remote: expect.stringContaining(host), reason: expect.any(String) };
      expect(warn.mock.calls).toEqual([[fields, "Peer identity rejected"]]);
    });

  if (alpn)
    it("drops a long chain before it verifies the chain", async (context) => {
      const { port, probe } = await start(listener, context);
      // The chain is valid, so a listener that verified it would send its first frame.
      const cert = `${trusted.certificate}\n`.repeat(60);
      const socket = connectTls({ ...toTls(trusted), cert, host, port, ALPNProtocols: [alpn] });
      const onData = vi.fn(() => socket.destroy());
      await waitForClose(socket.on("data", onData));
      expect(onData).not.toHaveBeenCalled();
      await probe();
    });

  if (maxSilent)
    it("closes the oldest silent connection for a client", async (context) => {
      const { port, probe } = await start(listener, context);
      const sockets: Socket[] = [];
      for (let count = 0; count < maxSilent; count++) {
        const socket = connect(port, host).on("error", () => undefined);
        sockets.push(socket.resume());
        await once(socket, "connect");
      }
      await probe();
      // A timeout would also close the newest.
      await expect.poll(() => sockets[0]?.closed).toBe(true);
      expect(sockets.at(-1)?.closed).toBe(false);
      for (const socket of sockets) socket.destroy();
    });

  if (isHttp)
    it("rejects large headers", async (context) => {
      const { url } = await start(listener, context);
      const response = send(url, { headers: { large: "x".repeat(17_000) } });
      expect(
        await response.then(
          ({ status }) => status,
          () => 431,
        ),
      ).toBe(431);
    });

  if (jsonPath)
    it.for([
      ["deep", `${"[".repeat(2_000)}${"]".repeat(2_000)}`],
      ["wide", `[${"0,".repeat(1_100_000)}0]`],
    ])("rejects %s JSON before it parses it", async ([, value], context) => {
      const { url } = await start(listener, context);
      const headers = { origin: new URL(url).origin, connection: "keep-alive" };
      const body = `{"key":"AA==","x":${value}}`;
      expect(await send(url + jsonPath, { method: "POST", headers }, body)).toEqual({
        status: 400,
        body: expect.stringContaining("Send fewer values"),
      });
    });
});

// These wait for real timeouts, so they run at the same time.
describe("a peer that trickles its first message", () => {
  it.concurrent.for(listeners.filter(({ isUdp }) => !isUdp))(
    "is disconnected by $name",
    async (listener, context) => {
      const { port, probe } = await start(listener, context);
      const socket = connect(port, host);
      // The start of a TLS record of 4,096 bytes, or of a header.
      socket.write(listener.alpn ? Uint8Array.of(22, 3, 1, 16, 0) : "GET / HTTP/1.1\r\nSlow: ");
      const drip = setInterval(() => socket.write("x"), 200);
      await waitForClose(socket);
      clearInterval(drip);
      await probe();
    },
  );
});
