import { once } from "node:events";
import fs from "node:fs";
import { createServer, type ServerResponse } from "node:http";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { PassThrough, Readable, Writable } from "node:stream";
import { buffer } from "node:stream/consumers";
import { pipeline } from "node:stream/promises";
import { setImmediate as nextTurn } from "node:timers/promises";
import { createGunzip, createGzip, gunzipSync, gzipSync } from "node:zlib";
import type { Connection } from "@octopii/interfaces";
import {
  byteValues,
  failingSources,
  nonByteValues,
  readableSources,
  readWithPipeline,
  sourceContent,
} from "@octopii/test-helpers/node-values";
import { afterAll, beforeAll, beforeEach, describe, expect, it, onTestFinished, vi } from "vitest";
import type { IncomingOffer, ShippingLane } from "../src/index.ts";
import type { Sink } from "../src/transfer.ts";
import { captureError, fingerprint } from "./support/harness.ts";
import { type Kind, TransportHarness } from "./support/transport-harness.ts";

/** A sink, and a function that returns what it has received. */
type OpenSink = (path: string) => Promise<[Sink, () => Buffer | Promise<Buffer>]>;

/** Like Express middleware and streamx, the result ignores the callbacks of its methods. */
function dropCallbacks<Stream extends Writable>(stream: Stream): Stream {
  const [write, end] = [stream.write.bind(stream), stream.end.bind(stream)];
  return Object.assign(stream, {
    write: (chunk: Uint8Array) => write(chunk),
    end: () => void setImmediate(() => end()),
  });
}

const toFile =
  (create: (path: string) => Sink | Promise<Sink>): OpenSink =>
  async (path) => [await create(path), () => fs.readFileSync(path)];

const toResponse =
  (wrap: (response: ServerResponse) => Sink): OpenSink =>
  async () => {
    const server = createServer().listen(0, "127.0.0.1");
    onTestFinished(() => {
      server.closeAllConnections();
      server.close();
    });
    await once(server, "listening");
    const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
    const body = fetch(url).then((response) => response.arrayBuffer());
    const [, response] = await once(server, "request");
    return [wrap(response), async () => Buffer.from(await body)];
  };

const workingSinks: Record<string, OpenSink> = {
  "a file stream": toFile((path) => fs.createWriteStream(path)),
  "a stream without callbacks": toFile((path) =>
    dropCallbacks(fs.createWriteStream(path, { highWaterMark: 1 })),
  ),
  "a web stream": toFile((path) => Writable.toWeb(fs.createWriteStream(path))),
  "a function": toFile((path) => (chunks) => fs.promises.writeFile(path, chunks)),
  "an HTTP response": toResponse((response) => response),
  "an HTTP response behind middleware": toResponse(dropCallbacks),
  "a zlib stream": async () => {
    const gzip = createGzip();
    const output = buffer(gzip);
    return [gzip, async () => gunzipSync(await output)];
  },
};

const failingSinks: Record<string, (path: string) => Sink | Promise<Sink>> = {
  "a file in a missing directory": (path) => fs.createWriteStream(join(path, "missing")),
  "a zlib stream that rejects the content": () => createGunzip().resume(),
  "an ended stream": () => new PassThrough().end(),
  "a destroyed stream": () => new PassThrough().destroy(),
  "a stream that fails at its end": () =>
    new Writable({
      write: (_chunk, _encoding, done) => done(),
      final: (done) => done(new Error("The disk failed")),
    }),
  "a closed web stream": async () => {
    const stream = new WritableStream<Uint8Array>();
    await stream.close();
    return stream;
  },
};

let harness: TransportHarness;
let lane: ShippingLane;
let connection: Connection;
let directory: string;
let target: string;

const named = { name: "x" };
const readTarget = (): string => fingerprint(fs.readFileSync(target));
const previous = Buffer.from("previous");

/** Accepts each offer only after some turns, in which a source could lose data or fail. */
function acceptLate(accept: (offer: IncomingOffer) => Promise<unknown>): void {
  harness.receiver.onOffer = async (offer) => {
    for (let turn = 0; turn < 5; turn++) await nextTurn();
    await accept(offer).catch(() => undefined);
  };
}

function useTransport(kind: Kind): void {
  beforeAll(async () => {
    harness = await TransportHarness.open(kind, { chunkBytes: 8_192 });
    lane = harness.lane();
    connection = await harness.dial();
  });
  afterAll(() => harness.close());
  beforeEach(() => {
    directory = fs.mkdtempSync(join(harness.directory, "test-"));
    target = join(directory, "target");
    fs.writeFileSync(target, previous);
    acceptLate((offer) => offer.saveTo(target, { replace: true }));
  });
}

describe.each([
  ["TCP", "tcp"],
  ["QUIC", "quic"],
] as const)("the values of Node.js over %s", (_title, kind) => {
  useTransport(kind);

  it.each(Object.entries(readableSources))(
    "sends %s once, as pipeline() does",
    async (_, prepare) => {
      const expected = fingerprint(await readWithPipeline(prepare, directory));
      const source = (await prepare(directory))();
      await lane.sendStream(connection, source, named);
      expect(readTarget()).toBe(expected);
      await expect(lane.sendStream(connection, source, named)).rejects.toThrow("Create a new one");
      expect(readTarget()).toBe(expected);
    },
  );

  it.each(Object.entries(failingSources))("fails for %s", async (_, prepare) => {
    const open = await prepare(directory);
    await expect(lane.sendStream(connection, open(), named)).rejects.toThrow(/source/);
    expect(readTarget()).toBe(fingerprint(previous));
  });

  it.each(Object.entries(workingSinks))("fills %s, as pipeline() does", async (_, open) => {
    const [reference, readReference] = await open(join(directory, "reference"));
    await pipeline(Readable.from([sourceContent]), reference as Writable);
    const [sink, read] = await open(target);
    acceptLate((offer) => offer.pipeTo(sink));
    await lane.sendBytes(connection, sourceContent, named);
    expect(fingerprint(await read())).toBe(fingerprint(await readReference()));
  });

  it.each(Object.entries(failingSinks))("fails both sides for %s", async (_, create) => {
    const receiving = new Promise((resolve) => {
      acceptLate(async (offer) => resolve(captureError(offer.pipeTo(await create(target)))));
    });
    const sending = captureError(lane.sendBytes(connection, sourceContent, named));
    const error = { code: "OCTOPII_LANE_STORAGE_FAILED" };
    expect(await Promise.all([sending, receiving])).toMatchObject([error, error]);
  });

  it.each(Object.entries(byteValues))("delivers %s as a Buffer", async (_, create) => {
    const received: Uint8Array[] = [];
    acceptLate(async (offer) => received.push((await offer.toMemory()).data));
    await lane.sendBytes(connection, create(), named);
    acceptLate((offer) =>
      offer.pipeTo(async (chunks) => {
        for await (const chunk of chunks) received.push(chunk);
      }),
    );
    await lane.sendStream(connection, Readable.from([create()]), named);
    expect(received).toStrictEqual([Buffer.of(1, 2, 3), Buffer.of(1, 2, 3)]);
  });

  it.each(Object.entries(nonByteValues))("refuses %s as bytes", async (_, create) => {
    const value = create() as Uint8Array;
    await expect(lane.sendBytes(connection, value, named)).rejects.toThrow("Uint8Array");
    const source = Readable.from([sourceContent, value]);
    await expect(lane.sendStream(connection, source, named)).rejects.toThrow("Buffer.from");
    expect(readTarget()).toBe(fingerprint(previous));
  });
});

describe("the habits of Node.js", () => {
  useTransport("memory");

  it("refuses a buffer that is detached before or after the call", async () => {
    const bytes = Uint8Array.of(1, 2, 3);
    const sending = lane.sendBytes(connection, bytes, named);
    structuredClone(bytes, { transfer: [bytes.buffer] });
    const error = { code: "OCTOPII_LANE_SOURCE_CHANGED" };
    await expect(sending).rejects.toMatchObject(error);
    await expect(lane.sendBytes(connection, bytes, named)).rejects.toMatchObject(error);
    expect(readTarget()).toBe(fingerprint(previous));
  });

  it("refuses a buffer that is reused before or during its transfer", async () => {
    const bytes = new Uint8Array(500_000);
    const error = { code: "OCTOPII_LANE_SOURCE_CHANGED", outcome: "failed" };
    const sending = lane.sendBytes(connection, bytes, named);
    bytes.fill(1);
    await expect(sending).rejects.toMatchObject(error);
    const options = { ...named, onProgress: () => void bytes.fill(2) };
    await expect(lane.sendBytes(connection, bytes, options)).rejects.toMatchObject(error);
    expect(readTarget()).toBe(fingerprint(previous));
  });

  it("fails if a zlib sink finds only at the end that the content is truncated", async () => {
    acceptLate((offer) => offer.pipeTo(createGunzip().resume()));
    const sending = lane.sendBytes(connection, gzipSync(sourceContent).subarray(0, 2_000), named);
    await expect(sending).rejects.toMatchObject({ code: "OCTOPII_LANE_STORAGE_FAILED" });
  });

  it("does not wait for the reader of a paused PassThrough", async () => {
    const output = new PassThrough().pause();
    acceptLate((offer) => offer.pipeTo(output));
    await lane.sendBytes(connection, Buffer.from("short"), named);
    expect(String(await buffer(output))).toBe("short");
  });

  it("keeps the standard output usable after a failed transfer", async () => {
    const output = new PassThrough();
    const stdout = vi.spyOn(process, "stdout", "get").mockReturnValue(output as never);
    onTestFinished(() => stdout.mockRestore());
    acceptLate((offer) => offer.pipeTo(output, { maxBytes: 2 }));
    const sending = lane.sendBytes(connection, Buffer.from("long"), named);
    await expect(sending).rejects.toMatchObject({ code: "OCTOPII_LANE_TOO_LARGE" });
    await lane.sendBytes(connection, Buffer.from("ok"), named);
    expect(String(output.read())).toBe("ok");
    expect(output.eventNames()).not.toContain("drain");
  });

  it("joins short pieces, but does not wait for a later one", async () => {
    const sizes: number[] = [];
    let onChunk = (): void => undefined;
    acceptLate((offer) =>
      offer.pipeTo(async (chunks) => {
        for await (const chunk of chunks) {
          sizes.push(chunk.length);
          onChunk();
        }
      }),
    );
    async function* rows(): AsyncGenerator<Uint8Array> {
      for (let row = 0; row < 500; row++) yield new Uint8Array(10);
      await new Promise<void>((resolve) => {
        onChunk = resolve;
      });
      yield new Uint8Array(1);
    }
    await lane.sendStream(connection, rows(), named);
    expect(sizes).toEqual([5_000, 1]);
  });

  it("uses the metadata and the working directory of the moment of the call", async () => {
    const seen: unknown[] = [];
    acceptLate(async (offer) => seen.push(offer.metadata, (await offer.toMemory()).bytes));
    harness.receiver.onRequest = (request) => request.sendFile(target);
    const metadata = { part: "1" };
    const cwd = vi.spyOn(process, "cwd").mockReturnValue(directory);
    const calls = [
      lane.sendFile(connection, "target", { metadata }),
      lane.fetchFile(connection, "x", "copy"),
    ];
    cwd.mockRestore();
    metadata.part = "2";
    await Promise.all(calls);
    expect(seen).toEqual([{ part: "1" }, previous.length]);
    expect(fs.readFileSync(join(directory, "copy"))).toEqual(previous);
  });

  const clear = (path: string): string => {
    fs.rmSync(path, { recursive: true, force: true });
    fs.mkdirSync(path);
    return path;
  };

  describe.each(["a", "sub/a"])("a directory with the file %s", (file) => {
    function send(choose: (copy: string, offer: IncomingOffer) => string) {
      const [source, copy] = [join(directory, "source"), join(directory, "copy")];
      fs.mkdirSync(join(source, file, ".."), { recursive: true });
      fs.writeFileSync(join(source, file), "content");
      acceptLate((offer) => offer.saveTo(choose(copy, offer), { recursive: true }));
      return lane.sendDirectory(connection, source);
    }

    it.each([
      ["clears its target", clear],
      ["chooses a new target", (copy: string) => fs.mkdtempSync(copy)],
    ])("fails if the handler %s for each batch", async (_, choose) => {
      const message = expect.stringContaining("earlier batches");
      await expect(send(choose)).rejects.toMatchObject({ code: "OCTOPII_LANE_CORRUPT", message });
    });

    it("names another program and sendFile() if a saved file is gone", async () => {
      await expect(send(clear)).rejects.toThrow(/removed by another program.*sendFile\(\)/);
    });

    it("arrives after a failed call, if the handler then starts over elsewhere", async () => {
      await expect(send(clear)).rejects.toThrow("earlier batches");
      await send((copy) => `${copy}-2`);
      expect(fs.readFileSync(join(directory, "copy-2", file), "utf8")).toBe("content");
    });
  });
});
