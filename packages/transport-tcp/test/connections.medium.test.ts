import { mkdtemp, readFile, rm } from "node:fs/promises";
import { connect, createServer, type Socket } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expectMode } from "@octopii/test-helpers/expect-mode";
import { transportCodes } from "@octopii/transport-common";
import { describe, expect, it } from "vitest";
import { RawPeer } from "./raw-peer.ts";
import {
  connectPair,
  createNodes,
  getNodeOptions,
  nextStream,
  pattern,
  readAll,
  text,
  until,
  waitForClose,
  writeAll,
} from "./support.ts";

const nodes = createNodes();

describe("a TCP connection", () => {
  it("delivers a large stream intact in small frames", async () => {
    const pair = await connectPair(nodes.cluster, {
      options: { maxFrameBytes: 1_024, streamWindowBytes: 16_384, sendBufferBytes: 4_096 },
    });
    const bytes = pattern(3 * 1024 * 1024);
    const received = nextStream(pair.acceptor).then(readAll);
    const pieces = Array.from({ length: 96 }, (_, i) =>
      bytes.subarray(i * 32_768, (i + 1) * 32_768),
    );
    await writeAll(pair.dialer.openStream("bulk", { unidirectional: true }), pieces);
    expect(Buffer.compare(await received, bytes)).toBe(0);
    await pair.close();
  });

  it("reports the close code and reason to the peer and to its streams", async () => {
    const pair = await connectPair(nodes.cluster);
    const stream = pair.dialer.openStream("p");
    stream.write(text("x"));
    await nextStream(pair.acceptor);
    pair.acceptor.close(77, "enough");
    expect(await waitForClose(stream)).toEqual({ error: { by: "connection", code: 77 } });
    expect(await pair.dialer.closed).toEqual({ by: "remote", code: 77, reason: "enough" });
    await pair.close();
  });

  it("closes when the peer's transport closes", async () => {
    const pair = await connectPair(nodes.cluster);
    await pair.transports[0].close();
    expect(await pair.dialer.closed).toMatchObject({
      by: "remote",
      code: transportCodes.transportClosed,
    });
    await pair.close();
  });

  it("keeps a thousand concurrent streams separate and releases them all", async () => {
    const pair = await connectPair(nodes.cluster, { options: { maxIncomingStreams: 64 } });
    pair.acceptor.onStream = (stream) => {
      readAll(stream).then(
        (bytes) => {
          stream.write(bytes);
          stream.end();
        },
        () => undefined,
      );
    };
    const calls = Array.from({ length: 1_000 }, async (_, i) => {
      const stream = pair.dialer.openStream("call");
      stream.write(pattern(100 + i, i + 1));
      stream.end();
      return Buffer.compare(await readAll(stream), pattern(100 + i, i + 1));
    });
    expect((await Promise.all(calls)).every((difference) => difference === 0)).toBe(true);
    await until(
      () => pair.dialer.stats().openStreams === 0 && pair.acceptor.stats().openStreams === 0,
    );
    await pair.close();
  });
});

/** Opens a plain TCP connection from a given port of 127.0.0.1. */
function dialFrom(localPort: number, host: string, port: number): Promise<Socket> {
  return new Promise((resolve, reject) => {
    const socket = connect({ host, port, localAddress: "127.0.0.1", localPort }, () =>
      resolve(socket),
    ).once("error", reject);
  });
}

describe("connecting", () => {
  // Other systems have only one loopback address by default.
  it("distinguishes connections from one port to two addresses of a listener", async ({ skip }) => {
    skip(process.platform !== "linux", "It needs Linux.");
    const { listener, accepted } = await nodes.listening({}, "0.0.0.0:0");
    const port = Number(listener.address.split(":").at(-1));
    const first = await dialFrom(0, "127.0.0.1", port);
    const second = await dialFrom(first.localPort ?? 0, "127.0.0.2", port);
    // Both handshakes run concurrently.
    const peers = await Promise.all(
      [first, second].map(async (tcp, i) =>
        RawPeer.handshake(
          listener.address,
          (await getNodeOptions(nodes.cluster, 2 + i)).credentials,
          {},
          tcp,
        ),
      ),
    );
    await until(() => accepted.length === 2);
    expect(accepted.map(({ peer }) => peer.nodeId).toSorted()).toEqual([2, 3]);
    for (const peer of peers) peer.destroy();
  });

  it("reaches a listener on [::] over both IPv4 and IPv6", async () => {
    const { listener, accepted } = await nodes.listening({}, "[::]:0");
    const port = listener.address.split(":").at(-1);
    const dialer = await nodes.node(2);
    for (const host of ["127.0.0.1", "[::1]"]) {
      const connection = await dialer.connect(`${host}:${port}`);
      expect(connection.remoteAddress).toBe(`${host}:${port}`);
      await until(() => accepted.length > 0);
      expect(accepted.pop()?.remoteAddress).toContain(`${host}:`);
    }
  });

  it("connects over IPv6 and by host name", async () => {
    const { listener } = await nodes.listening({}, "[::1]:0");
    expect((await (await nodes.node(2)).connect(listener.address)).peer.nodeId).toBe(1);
    const port = listener.address.split(":").at(-1);
    const named = await nodes.listening({}, "localhost:0");
    const address = `localhost:${named.listener.address.split(":").at(-1)}`;
    expect((await (await nodes.node(3)).connect(address)).peer.nodeId).toBe(1);
    await expect(
      (await nodes.node(4)).connect(`no-such-host.invalid:${port}`),
    ).rejects.toMatchObject({
      code: "OCTOPII_TRANSPORT_UNREACHABLE",
    });
  });

  it("distinguishes a timeout, a refused connection and an invalid address", async () => {
    const mute = createServer((socket) => socket.on("error", () => undefined).resume());
    await new Promise<void>((resolve) => void mute.listen(0, "127.0.0.1", resolve));
    const { port } = mute.address() as { port: number };
    const transport = await nodes.node(2);
    await expect(transport.connect(`127.0.0.1:${port}`, { timeoutMs: 100 })).rejects.toMatchObject({
      code: "OCTOPII_TRANSPORT_UNREACHABLE",
    });
    await new Promise((resolve) => mute.close(resolve));
    await expect(transport.connect(`127.0.0.1:${port}`)).rejects.toMatchObject({
      code: "OCTOPII_TRANSPORT_CONNECT_REFUSED",
    });
    await expect(transport.connect("0.0.0.0:5")).rejects.toMatchObject({
      code: "OCTOPII_TRANSPORT_INVALID_CONFIGURATION",
    });
  });

  it("settles every concurrent dial when the listener closes", async () => {
    for (let round = 0; round < 10; round += 1) {
      const { transport, listener } = await nodes.listening();
      const dialer = await nodes.node(2, { connectTimeoutMs: 2_000 });
      const dials = Array.from({ length: 5 }, () => dialer.connect(listener.address));
      const outcomes = Promise.allSettled(dials);
      await new Promise((resolve) => setTimeout(resolve, round));
      await listener.close();
      for (const outcome of await outcomes) {
        if (outcome.status === "rejected")
          expect(outcome.reason.details).not.toHaveProperty("rejection");
        else outcome.value.close(0, "");
      }
      await transport.close();
    }
  });

  it("enforces maxConnections", async () => {
    const { listener } = await nodes.listening({ maxConnections: 2 });
    const dialer = await nodes.node(2, { connectTimeoutMs: 500 });
    const [first] = await Promise.all([
      dialer.connect(listener.address),
      dialer.connect(listener.address),
    ]);
    await expect(dialer.connect(listener.address)).rejects.toMatchObject({
      name: "TransportError",
    });
    first?.close(0, "");
    await first?.closed;
    await new Promise((resolve) => setTimeout(resolve, 50));
    await dialer.connect(listener.address);
  });
});

describe("listening", () => {
  it("reports an address that is in use", async () => {
    const { listener } = await nodes.listening();
    await expect(
      (await nodes.node(2)).listen({ address: listener.address, onConnection: () => undefined }),
    ).rejects.toMatchObject({
      code: "OCTOPII_TRANSPORT_ADDRESS_IN_USE",
      cause: { code: "EADDRINUSE" },
    });
  });

  it("keeps open connections after close, and frees the port immediately", async () => {
    const { listener, accepted } = await nodes.listening();
    const connection = await (await nodes.node(2)).connect(listener.address);
    await until(() => accepted.length === 1);
    await listener.close();
    await (await nodes.node(3)).listen({
      address: listener.address,
      onConnection: () => undefined,
    });
    const arriving = accepted[0] === undefined ? null : nextStream(accepted[0]);
    connection.openStream("still").end();
    expect((await arriving)?.protocol).toBe("still");
  });
});

describe("credentials", () => {
  it("uses rotated credentials for new connections and keeps open ones", async () => {
    const { transport, listener, accepted } = await nodes.listening();
    const dialer = await nodes.node(2);
    const before = await dialer.connect(listener.address);
    const { credentials } = await getNodeOptions(nodes.cluster, 5);
    await transport.replaceCredentials(credentials);
    expect((await dialer.connect(listener.address)).peer.nodeId).toBe(5);
    await dialer.replaceCredentials((await getNodeOptions(nodes.cluster, 6)).credentials);
    await dialer.connect(listener.address);
    await until(() => accepted.length === 3);
    expect(accepted.map(({ peer }) => peer.nodeId)).toEqual([2, 2, 6]);
    expect(before.peer.nodeId).toBe(1);
    await expect(
      transport.replaceCredentials({ ...credentials, privateKey: "nonsense" }),
    ).rejects.toMatchObject({
      code: "OCTOPII_TRANSPORT_INVALID_CONFIGURATION",
    });
    expect((await dialer.connect(listener.address)).peer.nodeId).toBe(5);
  });

  it("writes TLS secrets to insecureKeyLogFile with mode 0600", async () => {
    const file = join(
      tmpdir(),
      `octopii-keys-${process.pid}-${Math.random().toString(36).slice(2)}`,
    );
    const { listener } = await nodes.listening({ insecureKeyLogFile: file });
    await (await nodes.node(2)).connect(listener.address);
    expect(await readFile(file, "utf8")).toMatch(
      /^SERVER_HANDSHAKE_TRAFFIC_SECRET|CLIENT_HANDSHAKE_TRAFFIC_SECRET/m,
    );
    expectMode(file, 0o600);
    await rm(file);
  });

  it("reports an unwritable key log at startup but ignores later failures", async () => {
    const directory = await mkdtemp(join(tmpdir(), "octopii-keys-"));
    const insecureKeyLogFile = join(directory, "log");
    const { listener } = await nodes.listening({ insecureKeyLogFile });
    await rm(directory, { recursive: true });
    expect((await (await nodes.node(2)).connect(listener.address)).peer.nodeId).toBe(1);
    const transport = await nodes.node(3, { insecureKeyLogFile });
    await expect(transport.connect(listener.address)).rejects.toMatchObject({
      code: "ENOENT",
      path: insecureKeyLogFile,
    });
    await expect(
      transport.listen({ address: "127.0.0.1:0", onConnection: () => undefined }),
    ).rejects.toMatchObject({ code: "ENOENT" });
  });
});

describe("closing the transport", () => {
  it("leaves no handle behind", async () => {
    const handles = () =>
      process.getActiveResourcesInfo().filter((name) => /^(TCP|Timeout)/.test(name)).length;
    await new Promise((resolve) => setTimeout(resolve, 50));
    const before = handles();
    const pair = await connectPair(nodes.cluster);
    pair.dialer.openStream("p").write(text("x"));
    expect(handles()).toBeGreaterThan(before);
    await pair.close();
    await until(() => handles() <= before);
  });
});
