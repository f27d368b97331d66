import type { Connection, Listener, Stream, Transport } from "@octopii/interfaces";
import { transportCodes } from "@octopii/transport-common";
import { afterEach, beforeAll, beforeEach, describe, expect, it } from "vitest";
import type { UdpSocket, UdpSocketOptions } from "../src/dependencies.ts";
import { createQuicTransport } from "../src/index.ts";
import { nodeUdpSockets } from "../src/io/udp-socket.ts";
import { RawClient } from "./raw-client.ts";
import {
  type Cluster,
  collectingLogger,
  createCluster,
  echo,
  getNodeOptions,
  readAll,
  text,
  toText,
  until,
} from "./support.ts";

let cluster: Cluster;
let server: Transport;
let listener: Listener;
let accepted: Connection[];
let streams: Stream[];
let clients: RawClient[];
const logger = collectingLogger();

beforeAll(async () => {
  cluster = await createCluster();
});

beforeEach(async () => {
  [accepted, streams, clients] = [[], [], []];
  server = createQuicTransport(
    { ...(await getNodeOptions(cluster, 1)), maxIncomingStreams: 4 },
    { logger },
  );
  listener = await server.listen({
    address: "127.0.0.1:0",
    onConnection: (connection) => {
      accepted.push(connection);
      connection.onStream = (stream) => streams.push(stream);
    },
  });
});

afterEach(async () => {
  await Promise.all([server.close(), ...clients.map((client) => client.stop())]);
  expect(logger.errors).toEqual([]);
});

/** A valid control stream: the version, and credit for ten streams of each kind. */
const goodControl = [1, 1, 10, 10];

/**
 * Connects an authenticated raw client.
 * @param control - its control stream. The server accepts the connection on the first message.
 */
async function raw(control: readonly number[] = goodControl): Promise<RawClient> {
  const client = await RawClient.open(
    listener.address,
    (await getNodeOptions(cluster, 9)).credentials,
  );
  clients.push(client);
  if (control.length > 0) {
    client.send(2, control);
    await until(() => accepted.length > 0);
  }
  return client;
}

const name = [..."abc"].map((letter) => letter.charCodeAt(0));
const goodPreamble = [1, 3, ...name];

describe("an authenticated peer that violates the protocol", () => {
  const cases: readonly [string, number, readonly number[], boolean, RegExp][] = [
    ["a preamble of another version", 0, [2, 3, ...name], false, /preamble version 2/],
    ["a protocol name that is too long", 0, [1, 65], false, /65 bytes/],
    ["a protocol name that is not ASCII", 0, [1, 1, 200], false, /not printable ASCII/],
    ["an end within the preamble", 0, [1, 3, 97, 0], true, /within its preamble/],
    ["an end without a mark", 6, [...goodPreamble, 7], true, /without an end mark/],
    ["too many bidirectional streams", 4 * 4, goodPreamble, false, /exceeded its stream limit/],
    [
      "too many unidirectional streams",
      2 + 5 * 4,
      goodPreamble,
      false,
      /exceeded its stream limit/,
    ],
    ["a control stream of another version", 2, [9], false, /control stream version 9/],
    ["an unknown control message", 2, [1, 77], false, /unknown type 77/],
    ["an end of the control stream", 2, goodControl, true, /closed the control stream/],
  ];

  it.each(cases)(
    "receives the reason for the close: %s",
    async (_what, id, bytes, fin, problem) => {
      const isControl = id === 2;
      const client = await raw(isControl ? [] : goodControl);
      client.send(id, bytes, fin);
      expect(await client.closed()).toEqual({
        application: true,
        code: transportCodes.protocolViolation,
        reason: expect.stringMatching(problem),
      });
      // Without a valid first control message, the connection never opens.
      if (isControl) expect(accepted).toEqual([]);
      else
        expect(await accepted[0]?.closed).toMatchObject({
          by: "error",
          code: transportCodes.protocolViolation,
        });
      expect(streams).toEqual([]);
      expect(accepted.filter((connection) => connection.stats().openStreams > 0)).toEqual([]);
    },
  );

  it("does not affect other peers", async () => {
    const bad = await Promise.all(Array.from({ length: 5 }, () => raw()));
    const legitimate = createQuicTransport(await getNodeOptions(cluster, 2), { logger });
    const connection = await legitimate.connect(listener.address);
    await until(() => accepted.length === 6);
    for (const each of accepted) echo(each);
    for (const [i, client] of bad.entries()) client.send(i % 2 === 0 ? 0 : 2, [250, 250, 250]);
    const stream = connection.openStream("p");
    stream.write(text("fine"));
    stream.end();
    expect(toText(await readAll(stream))).toBe("fine");
    await Promise.all(bad.map((client) => client.closed()));
    await legitimate.close();
  });

  it("is ignored when it refers to unknown streams", async () => {
    const client = await raw();
    client.send(2, [2, 0x40, 0x64, 5, 3, 8, 6, 2, 1, 1, 3, 3, 1]);
    client.send(0, [...goodPreamble, 42]);
    await until(() => streams.length === 1);
    expect(streams[0]?.protocol).toBe("abc");
    expect([...(streams[0]?.read() ?? [])]).toEqual([42]);
  });

  it("can abort streams before their first data arrives", async () => {
    const client = await raw();
    client.send(2, [3, 0, 6, 2, 4, 7]);
    await new Promise((resolve) => setTimeout(resolve, 30));
    client.send(0, [...goodPreamble, 42]);
    client.send(4, goodPreamble);
    await until(() => streams.length === 1);
    expect(() => streams[0]?.write(text("x"))).toThrow(/stopped reading/);
    const rejected = new Uint8Array(10);
    await until(() => client.engine.streamReadable(0));
    expect(client.engine.streamReceive(0, rejected)).toBe(1);
    expect([rejected[0], client.engine.finished]).toEqual([1, true]);
    expect(accepted[0]?.stats().openStreams).toBe(1);
  });

  it("can send an abort mark long before the reset code while the reader polls", async () => {
    const client = await raw();
    const [twoWay, oneWay] = [0, 6];
    for (const id of [twoWay, oneWay]) client.send(id, [...goodPreamble, 42]);
    await until(() => streams.length === 2);
    for (const stream of streams) expect([...(stream.read() ?? [])]).toEqual([42]);
    // End the local direction too, so that the engine frees both streams.
    streams.find(({ ended }) => !ended)?.end();
    for (const id of [twoWay, oneWay]) client.send(id, [1], true);
    const asking = performance.now() + 200;
    while (performance.now() < asking) {
      for (const stream of streams) expect(stream.read()).toBeNull();
      await new Promise((resolve) => setTimeout(resolve, 2));
    }
    expect(streams.map(({ resetCode }) => resetCode)).toEqual([null, null]);
    client.send(2, [3, twoWay, 5, 3, oneWay, 6]);
    await until(() => streams.every(({ resetCode }) => resetCode !== null));
    expect(streams.map(({ resetCode }) => resetCode).sort()).toEqual([5, 6]);
    expect(accepted[0]?.stats().openStreams).toBe(0);
  });

  it("cannot use another ALPN protocol", async () => {
    const client = await RawClient.start(
      listener.address,
      (await getNodeOptions(cluster, 9)).credentials,
      { applicationProtocol: "other/1" },
    );
    clients.push(client);
    expect(await client.closed()).toMatchObject({ application: false, code: 0x100 + 120 });
    expect(accepted).toEqual([]);
  });

  it("cannot send over 64 KiB before it is authenticated", async () => {
    const sockets = {
      open: async (options: UdpSocketOptions): Promise<UdpSocket> => {
        const socket = await nodeUdpSockets.open(options);
        const send = (buffer: Uint8Array, length: number, host: string, port: number) => {
          const copy = buffer.slice(0, length);
          socket.send(buffer, length, host, port);
          for (let again = 0; again < 60; again += 1) {
            const next = socket.acquire();
            next?.set(copy);
            if (next !== null) socket.send(next, length, host, port);
          }
        };
        const { host, port } = socket;
        return {
          host,
          port,
          send,
          acquire: () => socket.acquire(),
          release: (buffer) => socket.release(buffer),
          close: () => socket.close(),
        };
      },
    };
    const flooding = createQuicTransport(await getNodeOptions(cluster, 2), { logger, sockets });
    await expect(flooding.connect(listener.address)).rejects.toMatchObject({
      code: "OCTOPII_TRANSPORT_HANDSHAKE_FAILED",
    });
    expect(accepted).toEqual([]);
    await flooding.close();
  });
});
