import { mkdtempSync } from "node:fs";
import { rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setImmediate as nextTurn } from "node:timers/promises";
import { noopLogger } from "@octopii/common";
import {
  byteValues,
  failingSources,
  nonByteValues,
  type OpenSource,
  readableSources,
  readWithPipeline,
} from "@octopii/test-helpers/node-values";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { createChannel } from "../../src/channel/index.ts";
import {
  bidiStream,
  bytesCodec,
  type CallTarget,
  clientStream,
  createRpc,
  createServiceClient,
  defineOneWay,
  defineService,
  defineStream,
  type Interceptor,
  registerService,
  serve,
  serverStream,
  unary,
} from "../../src/index.ts";
import { loadTransport } from "../../src/service/io/load-transport.ts";
import { collect } from "./fixture.ts";

const raw = { request: bytesCodec, response: bytesCodec };
const files = defineService("files", {
  echo: unary(raw),
  repeat: serverStream(raw),
  upload: clientStream(raw),
  mirror: bidiStream(raw),
  download: serverStream({ response: bytesCodec }),
});
const guarded = defineService("guarded", { download: bidiStream(raw) });
const mirror = defineStream("files.mirror", raw);
const download = defineStream("download", raw);
const note = defineOneWay("note", bytesCodec);

const concat = async (chunks: AsyncIterable<Uint8Array>) => Buffer.concat(await collect(chunks));
const slow: Interceptor = (_call, next) => nextTurn().then(next);

/** Starts a server, and returns the ways to send bytes through it. */
async function start(directory: string, transport: "tcp" | "quic") {
  const tls = { dev: true, certificates: join(directory, "tls"), transport };
  const state = {
    open: (() => undefined) as unknown as OpenSource,
    note: Promise.withResolvers<Uint8Array>(),
  };
  const server = await serve(
    files,
    {
      echo: (bytes) => bytes,
      repeat: async function* (bytes) {
        yield bytes;
      },
      upload: concat,
      mirror: (chunks) => chunks,
      download: () => state.open(),
    },
    { ...tls, address: "127.0.0.1:0", logger: noopLogger },
  );
  const openLater = async () => state.open();
  registerService(
    server.router,
    guarded,
    { download: openLater as never },
    { interceptors: [slow] },
  );
  server.router.handleStream(download, () => state.open());
  server.router.onOneWay(note, (bytes) => state.note.resolve(bytes));
  const dialer = await loadTransport(tls);
  const shared = { connect: dialer.connect.bind(dialer), listen: dialer.listen, close: nextTurn };
  const dial = () => createChannel({ addresses: [server.address] }, { transport: shared });
  const channel = dial();
  const client = createServiceClient(channel, files);
  const intercepted = createServiceClient(channel, files, { interceptors: [slow] });
  const connection = createRpc().client(await dialer.connect(server.address));
  await client.echo(new Uint8Array(1));

  async function whileConnecting(call: (target: CallTarget) => Promise<Uint8Array>) {
    await using target = dial();
    return await call(target);
  }
  const fromHandler = (call: () => AsyncIterable<Uint8Array>) => (open: OpenSource) => {
    state.open = open;
    return concat(call());
  };
  const streams: Record<string, (open: OpenSource) => Promise<Uint8Array>> = {
    "an open channel": async (open) => client.upload(open()),
    "a connecting channel": (open) =>
      whileConnecting((target) => createServiceClient(target, files).upload(open())),
    "channel.stream()": async (open) => concat(channel.stream(mirror, open())),
    "a connection": async (open) => concat(connection.stream(mirror, open())),
    "an intercepted client stream": async (open) => intercepted.upload(open()),
    "an intercepted bidi stream": async (open) => concat(intercepted.mirror(open())),
    "a service's handler": fromHandler(() => client.download()),
    "an intercepted async handler": fromHandler(() =>
      createServiceClient(channel, guarded).download([]),
    ),
    "a router's handler": fromHandler(() => channel.stream(download, [])),
  };
  const first = async (all: AsyncIterable<Uint8Array>) => (await collect(all))[0] as Uint8Array;
  const messages: Record<string, (bytes: Uint8Array) => Promise<Uint8Array>> = {
    "a unary call": (bytes) => client.echo(bytes),
    "an intercepted call": (bytes) => intercepted.echo(bytes),
    "a connecting channel": (bytes) =>
      whileConnecting((target) => createServiceClient(target, files).echo(bytes)),
    "a connection": (bytes) => createServiceClient(connection, files).echo(bytes),
    "a server stream": (bytes) => first(client.repeat(bytes)),
    "an intercepted server stream": (bytes) => first(intercepted.repeat(bytes)),
    "a one-way message": async (bytes) => {
      state.note = Promise.withResolvers();
      connection.notify(note, bytes);
      return state.note.promise;
    },
  };
  const close = async () => {
    await channel.close({ timeoutMs: 0 });
    await dialer.close();
    await server.close({ timeoutMs: 0 });
  };
  return { streams, messages, close };
}

describe.each(["TCP", "QUIC"] as const)("the values of Node.js on %s", (name) => {
  let directory: string;
  let ways: Awaited<ReturnType<typeof start>>;
  beforeAll(async () => {
    directory = mkdtempSync(join(tmpdir(), "octopii-rpc-"));
    ways = await start(directory, name === "TCP" ? "tcp" : "quic");
  });
  afterAll(async () => {
    await ways.close();
    await rm(directory, { recursive: true, maxRetries: 5 });
  });

  it.each(Object.entries(readableSources))("sends %s as pipeline() does", async (_, prepare) => {
    const expected = await readWithPipeline(prepare, directory);
    for (const [way, send] of Object.entries(ways.streams))
      expect(expected.equals(await send(await prepare(directory))), way).toBe(true);
  });

  it.each(Object.entries(failingSources))("fails for %s", async (_, prepare) => {
    const code = expect.stringMatching(/^OCTOPII_(INVALID_ARGUMENT|RPC_CANCELLED|RPC_INTERNAL)$/);
    for (const [way, send] of Object.entries(ways.streams))
      await expect(send(await prepare(directory)), way).rejects.toMatchObject({ code });
  });

  it.each(Object.entries(byteValues))("delivers %s as it was at the call", async (_, create) => {
    for (const [way, send] of Object.entries(ways.messages)) {
      const bytes = create();
      const sent = send(bytes);
      bytes.fill(0);
      expect(await sent, way).toStrictEqual(Uint8Array.of(1, 2, 3));
    }
  });

  it.each(Object.entries(nonByteValues))("refuses %s as bytes", async (_, create) => {
    for (const [way, send] of Object.entries(ways.messages))
      await expect(send(create() as Uint8Array), way).rejects.toThrow(/Uint8Array/);
  });
});
