import { once } from "node:events";
import type { ResolveHost } from "@octopii/interfaces";
import { systemClock, systemScheduler } from "@octopii/system";
import { transportCodes } from "@octopii/transport-common";
import { describe, expect, it } from "vitest";
import type { UdpSockets } from "../src/dependencies.ts";
import { nodeUdpSockets } from "../src/io/udp-socket.ts";
import { getPort, plainSocket } from "./plain-socket.ts";
import { connectPair, createNodes, repeatIfStalled, text, toText, until } from "./support.ts";

const nodes = createNodes();

describe("closing a connection", () => {
  it.each(["dialer", "acceptor"] as const)(
    "reports the code and reason to the peer when the %s closes",
    async (end) => {
      const pair = await connectPair(nodes.cluster);
      nodes.closeAfterwards(...pair.transports);
      const [closer, peer] =
        end === "dialer" ? [pair.dialer, pair.acceptor] : [pair.acceptor, pair.dialer];
      closer.close(4_294_967_295, "enough für heute");
      closer.close(1, "again");
      expect(await closer.closed).toEqual({
        by: "local",
        code: 4_294_967_295,
        reason: "enough für heute",
      });
      expect(await peer.closed).toEqual({
        by: "remote",
        code: 4_294_967_295,
        reason: "enough für heute",
      });
    },
  );

  it("uses the transportClosed code when the whole transport closes", async () => {
    const pair = await connectPair(nodes.cluster);
    nodes.closeAfterwards(...pair.transports);
    await pair.transports[0].close();
    expect(await pair.acceptor.closed).toMatchObject({
      by: "local",
      code: transportCodes.transportClosed,
    });
    expect(await pair.dialer.closed).toMatchObject({
      by: "remote",
      code: transportCodes.transportClosed,
    });
    expect(pair.transports[0].close()).toBe(pair.transports[0].close());
  });

  it("delivers data that arrived before the close", async () => {
    const { listener, accepted } = await nodes.listening();
    const dialer = await (await nodes.node(2)).connect(listener.address);
    await until(() => accepted.length === 1);
    const seen: string[] = [];
    dialer.onStream = (stream) => {
      stream.onReadable = () => {
        for (let bytes = stream.read(); bytes !== null; bytes = stream.read())
          seen.push(toText(bytes));
      };
    };
    const stream = accepted[0]?.openStream("p");
    stream?.write(text("last words"));
    await until(() => seen.length === 1);
    accepted[0]?.close(0, "");
    expect(await dialer.closed).toEqual({ by: "remote", code: 0, reason: "" });
    expect(seen).toEqual(["last words"]);
  });

  it("times out an unreachable peer but keeps an idle connection open", () =>
    repeatIfStalled(100, async () => {
      const silent = { value: false };
      const sockets = {
        ...nodeUdpSockets,
        open: async (options: Parameters<typeof nodeUdpSockets.open>[0]) =>
          nodeUdpSockets.open({
            ...options,
            onDatagram: (...datagram) =>
              silent.value ? undefined : options.onDatagram(...datagram),
          }),
      };
      const { listener, accepted } = await nodes.listening({ idleTimeoutMs: 300 });
      // Keep-alives must follow the same clock as the engine's idle timeout.
      const dependencies = { sockets, clock: systemClock, scheduler: systemScheduler };
      const dialer = await (await nodes.node(2, { idleTimeoutMs: 300 }, dependencies)).connect(
        listener.address,
      );
      await until(() => accepted.length === 1);
      const state = { closed: false };
      void dialer.closed.then(() => {
        state.closed = true;
      });
      // Three idle timeouts. The QUIC engine reads the OS clock, so this time cannot be simulated.
      await new Promise((resolve) => setTimeout(resolve, 1_000));
      expect(state.closed).toBe(false);
      silent.value = true;
      expect(await dialer.closed).toEqual({
        by: "timeout",
        code: transportCodes.idleTimeout,
        reason: "idle timeout",
      });
    }));
});

describe("connecting", () => {
  it("reaches a listener on [::] over both IPv4 and IPv6", async () => {
    const { listener, accepted } = await nodes.listening({}, "[::]:0");
    const port = getPort(listener.address);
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
    expect(listener.address).toMatch(/^\[::1\]:\d+$/);
    const connection = await (await nodes.node(2)).connect(
      `[0:0:0:0:0:0:0:1]:${getPort(listener.address)}`,
    );
    expect(connection.remoteAddress).toBe(listener.address);
    const named = await nodes.listening({}, "localhost:0");
    await (await nodes.node(3)).connect(`localhost:${getPort(named.listener.address)}`);
    await expect((await nodes.node(4)).connect("no-such-host.invalid:5")).rejects.toMatchObject({
      code: "OCTOPII_TRANSPORT_UNREACHABLE",
    });
  });

  it("treats an IPv4-mapped IPv6 address as IPv4", async () => {
    const { listener } = await nodes.listening({}, "[::ffff:127.0.0.1]:0");
    expect(listener.address).toMatch(/^127\.0\.0\.1:/);
    const connection = await (await nodes.node(2)).connect(
      `[::ffff:127.0.0.1]:${getPort(listener.address)}`,
    );
    expect(connection.remoteAddress).toBe(listener.address);
  });

  it("tries every address of a host name", async () => {
    const resolveHost: ResolveHost = async () => [
      { host: "::1", family: 6 },
      { host: "127.0.0.1", family: 4 },
    ];
    const transport = await nodes.node(2, { connectTimeoutMs: 3_000 }, { resolveHost });
    for (const address of ["127.0.0.1:0", "[::1]:0"]) {
      const { listener, accepted } = await nodes.listening({}, address);
      const connection = await transport.connect(`both:${getPort(listener.address)}`);
      expect(connection.remoteAddress).toBe(listener.address);
      await until(() => accepted.length === 1);
    }
    const withoutIpv6: UdpSockets = {
      open: (options) =>
        options.family === 6
          ? Promise.reject(new Error("no such family"))
          : nodeUdpSockets.open(options),
    };
    const { listener } = await nodes.listening();
    await (await nodes.node(3, {}, { sockets: withoutIpv6, resolveHost })).connect(
      `both:${getPort(listener.address)}`,
    );
    const blackhole = await plainSocket();
    await expect(
      transport.connect(`both:${blackhole.address().port}`, { timeoutMs: 400 }),
    ).rejects.toMatchObject({
      code: "OCTOPII_TRANSPORT_UNREACHABLE",
    });
    blackhole.close();
  });

  it("times out if nothing responds", async () => {
    const blackhole = await plainSocket();
    const { port } = blackhole.address();
    const transport = await nodes.node(2, { connectTimeoutMs: 150 });
    await expect(transport.connect(`127.0.0.1:${port}`)).rejects.toMatchObject({
      code: "OCTOPII_TRANSPORT_UNREACHABLE",
    });
    await expect(transport.connect(`127.0.0.1:${port}`, { timeoutMs: 60 })).rejects.toThrow(
      /60 ms/,
    );
    blackhole.close();
    await once(blackhole, "close");
    await expect(transport.connect(`127.0.0.1:${port}`)).rejects.toMatchObject({
      code: "OCTOPII_TRANSPORT_UNREACHABLE",
    });
    await expect(transport.connect(`127.0.0.1:${port}`, { timeoutMs: 0 })).rejects.toBeInstanceOf(
      RangeError,
    );
  });

  it("rejects with the signal's reason when aborted", async () => {
    const blackhole = await plainSocket();
    const address = `127.0.0.1:${blackhole.address().port}`;
    const transport = await nodes.node(2);
    const controller = new AbortController();
    const dial = transport.connect(address, { signal: controller.signal });
    const reason = new Error("changed my mind");
    setTimeout(() => controller.abort(reason), 20);
    await expect(dial).rejects.toBe(reason);
    await expect(transport.connect(address, { signal: controller.signal })).rejects.toBe(reason);
    blackhole.close();
  });

  it("rejects an invalid address", async () => {
    const transport = await nodes.node(2);
    for (const address of ["nowhere", "127.0.0.1:0", "0.0.0.0:5", "[::]:5"]) {
      await expect(transport.connect(address)).rejects.toMatchObject({
        code: "OCTOPII_TRANSPORT_INVALID_CONFIGURATION",
      });
    }
  });

  it("is not delayed by concurrent dials to dead peers", async () => {
    const blackhole = await plainSocket();
    const dead = `127.0.0.1:${blackhole.address().port}`;
    const { listener, accepted } = await nodes.listening();
    const transport = await nodes.node(2);
    const lost = Promise.allSettled(
      Array.from({ length: 20 }, () => transport.connect(dead, { timeoutMs: 1_500 })),
    );
    const alive = await Promise.all(
      Array.from({ length: 40 }, () => transport.connect(listener.address)),
    );
    expect(new Set(alive).size).toBe(40);
    await until(() => accepted.length === 40);
    expect((await lost).every(({ status }) => status === "rejected")).toBe(true);
    blackhole.close();
  });

  it("dials from the port it listens on", async () => {
    const { listener, accepted } = await nodes.listening();
    const transport = await nodes.node(2);
    const own = await transport.listen({ address: "127.0.0.1:0", onConnection: () => undefined });
    await transport.connect(listener.address);
    await until(() => accepted.length === 1);
    expect(accepted[0]?.remoteAddress).toBe(own.address);
    const self = await transport.connect(own.address);
    expect(self.peer.nodeId).toBe(2);
    const everywhere = await nodes.node(3);
    const port = getPort(
      (await everywhere.listen({ address: "[::]:0", onConnection: () => undefined })).address,
    );
    await everywhere.connect(listener.address);
    await until(() => accepted.length === 2);
    expect(accepted[1]?.remoteAddress).toBe(`127.0.0.1:${port}`);
  });

  it("enforces maxConnections", async () => {
    const { listener, accepted } = await nodes.listening({ maxConnections: 2 });
    const transport = await nodes.node(2, { maxConnections: 3 });
    const [first] = await Promise.all([
      transport.connect(listener.address),
      transport.connect(listener.address),
    ]);
    await expect(transport.connect(listener.address)).rejects.toMatchObject({
      code: "OCTOPII_TRANSPORT_HANDSHAKE_FAILED",
      message: expect.stringContaining("raise maxConnections"),
    });
    first?.close(0, "");
    await until(() => accepted.length === 2);
    await accepted[0]?.closed;
    await transport.connect(listener.address);
  });

  it("fails a dial at once if the server has restarted since its Retry", async () => {
    const before = await nodes.listening();
    const after = await nodes.listening();
    // The client's socket sends the first Initial to one listener, and the token to the other.
    const getListenerPort = ({ listener }: typeof before) => Number(listener.address.split(":")[1]);
    let port = getListenerPort(before);
    let isTokenSent = false;
    const open: UdpSockets["open"] = async (options) => {
      const socket = await nodeUdpSockets.open({
        ...options,
        onDatagram: (...received) => {
          port = getListenerPort(after);
          options.onDatagram(...received);
        },
      });
      const send = socket.send.bind(socket);
      socket.send = (buffer, length, host) => {
        // The first response to the token must be enough, so the client gets no second one.
        if (isTokenSent) return socket.release(buffer);
        isTokenSent = port === getListenerPort(after);
        send(buffer, length, host, port);
      };
      return socket;
    };
    const transport = await nodes.node(2, {}, { sockets: { open } });
    await expect(transport.connect(before.listener.address)).rejects.toMatchObject({
      code: "OCTOPII_TRANSPORT_HANDSHAKE_FAILED",
      message: expect.stringContaining("invalid Retry token"),
    });
  });

  it("rejects on a closed transport", async () => {
    const transport = await nodes.node(2);
    const { listener } = await nodes.listening();
    const dial = transport.connect(listener.address);
    const closing = transport.close();
    await expect(dial).rejects.toMatchObject({ code: "OCTOPII_TRANSPORT_CLOSED" });
    await closing;
    await expect(transport.connect(listener.address)).rejects.toMatchObject({
      code: "OCTOPII_TRANSPORT_CLOSED",
    });
    await expect(
      transport.listen({ address: "127.0.0.1:0", onConnection: () => undefined }),
    ).rejects.toMatchObject({
      code: "OCTOPII_TRANSPORT_CLOSED",
    });
  });

  it("suggests the TCP transport if the engine does not load", async () => {
    const loadEngine = () =>
      import("../src/io/engine.ts").then(({ loadNativeEngine }) =>
        loadNativeEngine(() => Promise.reject(new Error("no binary"))),
      );
    const transport = await nodes.node(1, {}, { loadEngine });
    for (const attempt of [
      transport.listen({ address: "127.0.0.1:0", onConnection: () => undefined }),
      transport.connect("127.0.0.1:5"),
    ]) {
      await expect(attempt).rejects.toMatchObject({
        code: "OCTOPII_TRANSPORT_INVALID_CONFIGURATION",
        message: expect.stringContaining("@octopii/transport-tcp"),
      });
    }
  });
});
