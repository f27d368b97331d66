import { once } from "node:events";
import { transportCodes } from "@octopii/transport-common";
import { describe, expect, it } from "vitest";
import { nodeUdpSockets } from "../src/io/udp-socket.ts";
import { faultySockets } from "./faulty-sockets.ts";
import { getPort, plainSocket } from "./plain-socket.ts";
import {
  connectPair,
  createNodes,
  echo,
  getNodeOptions,
  readAll,
  text,
  toText,
  until,
} from "./support.ts";

const nodes = createNodes();

describe("listening", () => {
  it("reports an address that is in use or unusable, with the remedy", async () => {
    const { listener } = await nodes.listening();
    const late = (await nodes.node(2)).listen({
      address: listener.address,
      onConnection: () => undefined,
    });
    await expect(late).rejects.toMatchObject({
      code: "OCTOPII_TRANSPORT_ADDRESS_IN_USE",
      cause: { code: "EADDRINUSE" },
      message: expect.stringMatching(new RegExp(`^${listener.address} is in use .* port`)),
    });
    const unusable = (await nodes.node(2)).listen({
      address: "192.0.2.1:0",
      onConnection: () => undefined,
    });
    await expect(unusable).rejects.toMatchObject({
      code: "OCTOPII_TRANSPORT_INVALID_CONFIGURATION",
      cause: { code: "EADDRNOTAVAIL" },
    });
  });

  it("keeps open connections after close, and frees the port when they end", async () => {
    const { transport, listener, accepted } = await nodes.listening();
    const dialer = await nodes.node(2, { connectTimeoutMs: 200 });
    const connection = await dialer.connect(listener.address);
    await until(() => accepted.length === 1);
    const [acceptor] = accepted;
    if (acceptor !== undefined) echo(acceptor);
    await listener.close();
    await listener.close();
    await expect(dialer.connect(listener.address)).rejects.toMatchObject({
      code: "OCTOPII_TRANSPORT_UNREACHABLE",
    });
    const stream = connection.openStream("p");
    stream.write(text("still here"));
    stream.end();
    expect(toText(await readAll(stream))).toBe("still here");
    await transport.close();
    const again = await (await nodes.node(3)).listen({
      address: listener.address,
      onConnection: () => undefined,
    });
    await again.close();
    await (await nodes.node(3)).listen({
      address: listener.address,
      onConnection: () => undefined,
    });
  });

  it("rejects a listen on a reused socket if the transport closes meanwhile", async () => {
    const { transport, listener, accepted } = await nodes.listening();
    await (await nodes.node(2)).connect(listener.address);
    await until(() => accepted.length === 1);
    await listener.close();
    const outcome = transport
      .listen({ address: listener.address, onConnection: () => undefined })
      .catch((error: unknown) => error);
    await transport.close();
    expect(await outcome).toMatchObject({ code: "OCTOPII_TRANSPORT_CLOSED" });
  });

  it("settles every concurrent dial when the listener closes", async () => {
    for (let round = 0; round < 8; round += 1) {
      const { transport, listener } = await nodes.listening();
      const dialer = await nodes.node(2, { connectTimeoutMs: 400 });
      const dials = Promise.allSettled(
        Array.from({ length: 5 }, () => dialer.connect(listener.address)),
      );
      await new Promise((resolve) => setTimeout(resolve, round * 2));
      await listener.close();
      for (const outcome of await dials) {
        if (outcome.status === "rejected")
          expect(outcome.reason.details).not.toHaveProperty("rejection");
        else outcome.value.close(0, "");
      }
      await Promise.all([dialer.close(), transport.close()]);
    }
  });

  it("survives malformed datagrams", async () => {
    const { listener, accepted } = await nodes.listening();
    const port = getPort(listener.address);
    const socket = await plainSocket();
    let state = 1;
    const random = () => {
      state = (Math.imul(state, 1_664_525) + 1_013_904_223) >>> 0;
      return state >>> 16;
    };
    const first = [0x00, 0x40, 0x7f, 0x80, 0xc0, 0xd0, 0xe0, 0xf0, 0xff];
    for (let i = 0; i < 3_000; i += 1) {
      const bytes = Buffer.alloc([0, 1, 20, 43, 100, 1_200, 1_400][random() % 7] ?? 0);
      for (let at = 0; at < Math.min(60, bytes.length); at += 1) bytes[at] = random();
      if (bytes.length > 0) bytes[0] = first[random() % first.length] ?? 0;
      if (bytes.length > 6 && random() % 2 === 0) bytes.set([0, 0, 0, 1, random() % 24], 1);
      socket.send(bytes, port, "127.0.0.1");
      if (i % 200 === 0) await new Promise((resolve) => setTimeout(resolve, 1));
    }
    const connection = await (await nodes.node(2)).connect(listener.address);
    expect(connection.peer.nodeId).toBe(1);
    expect(accepted).toHaveLength(1);
    socket.close();
  });

  it("negotiates an unknown version and ignores undersized packets", async () => {
    const { listener } = await nodes.listening();
    const socket = await plainSocket();
    const packet = Buffer.alloc(1_200);
    packet.set([0xc0, 0x0a, 0x0a, 0x0a, 0x0a, 8, 1, 2, 3, 4, 5, 6, 7, 8, 0]);
    socket.send(packet.subarray(0, 1_199), getPort(listener.address), "127.0.0.1");
    socket.send(packet, getPort(listener.address), "127.0.0.1");
    const [response] = (await once(socket, "message")) as [Buffer];
    expect([...response.subarray(1)]).toEqual([
      0, 0, 0, 0, 0, 8, 1, 2, 3, 4, 5, 6, 7, 8, 0, 0, 0, 1,
    ]);
    socket.close();
  });

  it("drops a handshake that never completes", async () => {
    const { listener, accepted } = await nodes.listening({
      handshakeTimeoutMs: 150,
      maxPendingHandshakes: 1,
    });
    const state = { drop: false };
    const sockets = {
      ...nodeUdpSockets,
      open: async (options: Parameters<typeof nodeUdpSockets.open>[0]) =>
        nodeUdpSockets.open({
          ...options,
          onDatagram: (datagram, host, port) => {
            // Only the Retry gets through, so the server starts a handshake that cannot complete.
            if (((datagram[0] ?? 0) & 0xf0) !== 0xf0 && state.drop) return;
            options.onDatagram(datagram, host, port);
          },
        }),
    };
    const half = await nodes.node(2, { connectTimeoutMs: 400 }, { sockets });
    state.drop = true;
    const dial = half.connect(listener.address);
    const late = await nodes.node(3, { connectTimeoutMs: 10_000 });
    const caught = expect(dial).rejects.toMatchObject({ code: "OCTOPII_TRANSPORT_UNREACHABLE" });
    await late.connect(listener.address);
    await caught;
    expect(accepted).toHaveLength(1);
  });

  it("sends a stateless reset to old peers after a restart", async () => {
    const network = { seed: 1, loss: 0 };
    const crashing = await nodes.node(1, {}, { sockets: faultySockets(network) });
    const { address } = await crashing.listen({
      address: "127.0.0.1:0",
      onConnection: () => undefined,
    });
    const dialer = await (await nodes.node(2, { idleTimeoutMs: 60_000 })).connect(address);
    // Drop its CONNECTION_CLOSE, as if the process had been killed.
    network.loss = 1;
    await crashing.close();
    await (await nodes.node(1)).listen({ address, onConnection: () => undefined });
    dialer.openStream("p").write(text("hello?"));
    expect(await dialer.closed).toMatchObject({ by: "error", code: transportCodes.connectionLost });
  });
});

it("does not reveal the reset tokens of another listener", async () => {
  const { transport, listener } = await nodes.listening();
  const other = await transport.listen({ address: "127.0.0.1:0", onConnection: () => undefined });
  const socket = await plainSocket();
  // A short-header packet with an unknown connection ID. Each listener responds with its token for
  // it.
  const packet = Buffer.alloc(60, 7);
  packet[0] = 0x41;
  const tokenFrom = async (address: string): Promise<string> => {
    socket.send(packet, getPort(address), "127.0.0.1");
    const [response] = (await once(socket, "message")) as [Buffer];
    return response.subarray(-16).toString("hex");
  };
  const token = await tokenFrom(listener.address);
  expect(await tokenFrom(listener.address)).toBe(token);
  expect(await tokenFrom(other.address)).not.toBe(token);
  socket.close();
});

it("sends a stateless reset after a credential rotation and a restart", async () => {
  const network = { seed: 1, loss: 0 };
  const crashing = await nodes.node(3, {}, { sockets: faultySockets(network) });
  await crashing.replaceCredentials((await getNodeOptions(nodes.cluster, 1)).credentials);
  const { address } = await crashing.listen({
    address: "127.0.0.1:0",
    onConnection: () => undefined,
  });
  const dialer = await (await nodes.node(2, { idleTimeoutMs: 60_000 })).connect(address);
  network.loss = 1;
  await crashing.close();
  await (await nodes.node(1)).listen({ address, onConnection: () => undefined });
  dialer.openStream("p").write(text("hello?"));
  expect(await dialer.closed).toMatchObject({ by: "error", code: transportCodes.connectionLost });
});

describe("closing the transport", () => {
  it("leaves no handle behind", async () => {
    const handles = () =>
      process
        .getActiveResourcesInfo()
        .filter((name) => name.startsWith("UDP") || name === "Timeout").length;
    await new Promise((resolve) => setTimeout(resolve, 50));
    const before = handles();
    const pair = await connectPair(nodes.cluster);
    echo(pair.acceptor);
    const stream = pair.dialer.openStream("p");
    stream.write(text("x"));
    stream.end();
    await readAll(stream);
    expect(handles()).toBeGreaterThan(before);
    await pair.close();
    await until(() => handles() <= before);
  });
});

it("accepts a stateless reset from the source address of a wildcard listener", async (context) => {
  context.skip(process.platform !== "linux", "Only Linux routes 127.0.0.2 by default.");
  const network = { seed: 1, loss: 0 };
  const crashing = await nodes.node(1, {}, { sockets: faultySockets(network) });
  const { address } = await crashing.listen({
    address: "0.0.0.0:0",
    onConnection: () => undefined,
  });
  const transport = await nodes.node(2, { idleTimeoutMs: 60_000 });
  const dialer = await transport.connect(`127.0.0.2:${getPort(address)}`);
  network.loss = 1;
  await crashing.close();
  await (await nodes.node(1)).listen({ address, onConnection: () => undefined });
  dialer.openStream("p").write(text("hello?"));
  expect(await dialer.closed).toMatchObject({ by: "error", code: transportCodes.connectionLost });
});
