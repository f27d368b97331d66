import type { Connection, Listener, Stream, Transport } from "@octopii/interfaces";
import { transportCodes } from "@octopii/transport-common";
import { afterEach, beforeAll, beforeEach, describe, expect, it } from "vitest";
import { createTcpTransport } from "../src/index.ts";
import {
  encodeOpen,
  encodePing,
  frameFormat,
  frameTypes,
  helloVersion,
} from "../src/wire/frame.ts";
import { frame, RawPeer } from "./raw-peer.ts";
import {
  type Cluster,
  collectingLogger,
  createCluster,
  getNodeOptions,
  turns,
  until,
} from "./support.ts";

let cluster: Cluster;
let server: Transport;
let listener: Listener;
let accepted: Connection[];
let streams: Stream[];
let peers: RawPeer[];
const logger = collectingLogger();

beforeAll(async () => {
  cluster = await createCluster();
});

beforeEach(async () => {
  [accepted, streams, peers] = [[], [], []];
  const limits = {
    maxIncomingStreams: 4,
    streamWindowBytes: 16_384,
    connectionWindowBytes: 32_768,
    maxFrameBytes: 8_192,
  };
  server = createTcpTransport({ ...(await getNodeOptions(cluster, 1)), ...limits }, { logger });
  listener = await server.listen({
    address: "127.0.0.1:0",
    onConnection: (connection) => {
      accepted.push(connection);
      connection.onStream = (stream) => streams.push(stream);
    },
  });
});

afterEach(async () => {
  for (const peer of peers) peer.destroy();
  await server.close();
  expect(logger.errors).toEqual([]);
});

async function connectPeer(): Promise<RawPeer> {
  const peer = await RawPeer.handshake(
    listener.address,
    (await getNodeOptions(cluster, 9)).credentials,
  );
  peers.push(peer);
  return peer;
}

const open = (id: number) => encodeOpen(id, "p");
const data = (id: number, length: number) =>
  frame(frameTypes.data, id, new Array<number>(length).fill(7));
const end = (id: number) => frame(frameTypes.end, id, []);

describe("an authenticated peer that violates the protocol", () => {
  const cases: readonly [string, readonly Uint8Array[], RegExp][] = [
    ["a frame of an unknown type", [frame(99, 0, [])], /unknown type 99/],
    ["a frame of type 0", [frame(0, 0, [])], /unknown type 0/],
    [
      "a control frame that declares 16 MiB",
      [frame(frameTypes.open, 0, [112], 0xff_ff_ff)],
      /declares 16777215 bytes/,
    ],
    [
      "a data frame that declares 16 MiB",
      [open(0), frame(frameTypes.data, 0, [1], 0xff_ff_ff)],
      /declares 16777215 bytes \(limit 8192/,
    ],
    ["an empty data frame", [open(0), frame(frameTypes.data, 0, [])], /empty/],
    [
      "more bytes than a stream's credit",
      [open(0), data(0, 8_192), data(0, 8_192), data(0, 1)],
      /stream 0 exceeded its flow control limit/,
    ],
    [
      "more bytes than the connection's credit",
      [
        open(0),
        open(4),
        open(8),
        data(0, 8_192),
        data(0, 8_192),
        data(4, 8_192),
        data(4, 8_192),
        data(8, 1),
      ],
      /the connection exceeded its flow control limit/,
    ],
    [
      "too many streams",
      [open(0), open(4), open(8), open(12), open(16)],
      /out of order or without credit/,
    ],
    ["a skipped stream ID", [open(4)], /stream 4 was opened out of order/],
    ["a stream ID of the other side", [open(1)], /stream 1 was opened out of order/],
    ["a stream opened twice", [open(0), open(0)], /stream 0 was opened out of order/],
    [
      "a protocol name that is not ASCII",
      [frame(frameTypes.open, 0, [200])],
      /not 1 to 64 printable ASCII/,
    ],
    [
      "a protocol name that is too long",
      [frame(frameTypes.open, 0, new Array<number>(65).fill(97))],
      /not 1 to 64 printable ASCII/,
    ],
    ["no protocol name", [frame(frameTypes.open, 0, [])], /declares 0 bytes/],
    ["data for an unopened stream", [data(0, 1)], /stream 0, which is not open/],
    ["data after the end", [open(0), end(0), data(0, 1)], /stream 0, which is not open/],
    ["two ends", [open(0), end(0), end(0)], /ended twice/],
    ["a reset after the end", [open(0), end(0), frameFormat.reset(0, 1)], /reset after its end/],
    ["a stop for an unopened stream", [frameFormat.stop(0, 1)], /stream 0, which was never opened/],
    [
      "credit for an unopened stream",
      [frameFormat.streamLimit(1, 1)],
      /stream 1, which was never opened/,
    ],
    [
      "a second hello",
      [frame(frameTypes.hello, 0, [helloVersion, ...new Array<number>(16).fill(1)])],
      /second hello/,
    ],
    [
      "a ping that is too short",
      [frame(frameTypes.ping, 0, [1])],
      /declares 1 bytes \(expected 8\)/,
    ],
  ];

  it.each(cases)("receives the reason for the close: %s", async (_what, frames, problem) => {
    const peer = await connectPeer();
    peer.send(...frames);
    expect(await peer.close()).toEqual({
      code: transportCodes.protocolViolation,
      reason: expect.stringMatching(problem),
    });
    expect(await accepted[0]?.closed).toMatchObject({
      by: "error",
      code: transportCodes.protocolViolation,
    });
  });

  it("is not accepted without a hello of the right version", async () => {
    const { credentials } = await getNodeOptions(cluster, 9);
    for (const [first, problem] of [
      [open(0), /not a hello|out of order/],
      [frame(frameTypes.hello, 0, [77, ...new Array<number>(16).fill(1)]), /version 77/],
    ] as const) {
      const peer = await RawPeer.open(listener.address, credentials);
      peers.push(peer);
      peer.send(first);
      expect((await peer.close()).reason).toMatch(problem);
    }
    expect(accepted).toEqual([]);
  });

  it("is ignored when it sends frames for a finished stream", async () => {
    const peer = await connectPeer();
    peer.send(
      open(0),
      frameFormat.reset(0, 5),
      frameFormat.stop(0, 6),
      frameFormat.streamLimit(0, 9),
      open(4),
      data(4, 3),
    );
    await until(() => streams.length > 0 && (streams.at(-1)?.read() ?? null) !== null);
    expect(peer.closed).toBeNull();
  });

  it("cannot queue unlimited pongs by not reading", async () => {
    const peer = await connectPeer();
    peer.socket.pause();
    const pings = new Uint8Array(18 * 4_096);
    for (let i = 0; i < 4_096; i += 1) pings.set(encodePing(new Uint8Array(8)), i * 18);
    let closed = false;
    void accepted[0]?.closed.then(() => {
      closed = true;
    });
    // The kernel buffers a few MiB before the transport's limit applies.
    for (let sent = 0; !closed && sent < 64 * 1024 * 1024; sent += pings.length) {
      peer.send(pings);
      await turns(2);
    }
    expect(await accepted[0]?.closed).toMatchObject({
      code: transportCodes.protocolViolation,
      reason: "the peer sends frames but does not read",
    });
  });

  it("does not affect other peers", async () => {
    const bad = await Promise.all(Array.from({ length: 5 }, connectPeer));
    const legitimate = createTcpTransport(await getNodeOptions(cluster, 2), { logger });
    const connection = await legitimate.connect(listener.address);
    for (const peer of bad) peer.send(frame(99, 0, []));
    await Promise.all(bad.map((peer) => peer.close()));
    const stream = connection.openStream("legitimate");
    stream.write(Uint8Array.of(1));
    await until(() => streams.some(({ protocol }) => protocol === "legitimate"));
    await legitimate.close();
  });
});
