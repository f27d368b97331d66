import { EventEmitter, on, once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import { createServer, type IncomingMessage, request, type ServerResponse } from "node:http";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { Duplex, PassThrough, Readable, Stream } from "node:stream";
import { finished } from "node:stream/promises";
import { setImmediate as nextTurn } from "node:timers/promises";
import {
  failingSources,
  readableSources,
  readWithPipeline,
} from "@octopii/test-helpers/node-values";
import { afterAll, describe, expect, it, onTestFinished } from "vitest";
import { callSucceeded, takeSource, withSource } from "../src/take-source.ts";

const directory = mkdtempSync(join(tmpdir(), "octopii-sources-"));
afterAll(() => rmSync(directory, { recursive: true }));

async function readAll(source: AsyncIterable<Uint8Array>): Promise<Buffer> {
  const chunks: Buffer[] = [];
  for await (const chunk of source) chunks.push(Buffer.from(chunk));
  return Buffer.concat(chunks);
}

/** Like a stream of streamx or minipass, its iterator misses the events between two reads. */
class LibraryStream extends Stream {
  readable = true;
  emittedEnd = false;
  destroyed = false;

  destroy(): void {
    this.destroyed = true;
  }

  async *[Symbol.asyncIterator](): AsyncGenerator<Uint8Array> {
    yield* await once(this, "data");
  }
}

describe("takeSource with the stream of a library", () => {
  it("keeps the chunks that flow before they are read", async () => {
    const stream = new LibraryStream();
    const taken = takeSource("send()", stream);
    await nextTurn();
    for (const text of ["a", "b", "c"]) stream.emit("data", Buffer.from(text));
    stream.emit("end");
    expect(String(await readAll(taken))).toBe("abc");
  });

  it("reports an error between two reads", async () => {
    const stream = new LibraryStream();
    const taken = takeSource("send()", stream);
    await nextTurn();
    stream.emit("data", Buffer.from("a"));
    await taken.next();
    stream.emit("error", new Error("The disk failed"));
    stream.emit("end");
    await expect(readAll(taken)).rejects.toThrow("The disk failed");
  });

  it("destroys it, and rejects a pending read, when it is closed", async () => {
    const stream = new LibraryStream();
    const taken = takeSource("send()", stream);
    const pending = taken.next();
    await nextTurn();
    await taken.return();
    expect(stream.destroyed).toBe(true);
    await expect(pending).rejects.toThrow();
  });

  it("refuses one that has emitted its end", () => {
    const stream = Object.assign(new LibraryStream(), { emittedEnd: true });
    expect(() => takeSource("send()", stream)).toThrow("was read to its end");
  });
});

describe("takeSource", () => {
  it.for(Object.entries(readableSources))("reads %s as pipeline() does", async ([, prepare]) => {
    const open = await prepare(directory);
    const taken = takeSource("send()", open());
    // The taken source stays unread for as long as pipeline() needs for a second one.
    const expected = await readWithPipeline(prepare, mkdtempSync(join(directory, "oracle-")));
    expect(await readAll(taken)).toEqual(expected);
  });

  it.for(Object.entries(failingSources))("fails for %s", async ([, prepare]) => {
    const open = await prepare(directory);
    await expect(withSource("send()", open(), readAll)).rejects.toThrow();
  });

  it.for(Object.entries(readableSources))("refuses %s a second time", async ([, prepare]) => {
    const source = (await prepare(directory))();
    takeSource("send()", source).close();
    expect(() => takeSource("send()", source)).toThrow("was passed to an earlier call");
  });

  it("accepts an iterable that can be read again", async () => {
    const source = { [Symbol.asyncIterator]: () => Readable.from([Buffer.of(1)]).iterator() };
    expect(await withSource("send()", source, readAll)).toEqual(Buffer.of(1));
    expect(await withSource("send()", source, readAll)).toEqual(Buffer.of(1));
  });

  it("accepts a stream that has ended without data", async () => {
    const stream = Readable.from([]).resume();
    await once(stream, "close");
    expect(await withSource("send()", stream, readAll)).toHaveLength(0);
  });

  it("refuses a closed readline interface", () => {
    const lines = createInterface({ input: new PassThrough() });
    lines.close();
    expect(() => takeSource("send()", lines)).toThrow("the source is closed");
  });

  it.for<[string, () => AsyncIterable<unknown>]>([
    ["a Node.js stream", () => new PassThrough()],
    ["a web stream", () => new ReadableStream()],
    ["events.on()", () => on(new EventEmitter(), "row")],
  ])("rejects the pending read of %s when it is closed", async ([, create]) => {
    const taken = takeSource("send()", create());
    const pending = taken.next();
    await nextTurn();
    await taken.return();
    await expect(pending).rejects.toThrow();
    await expect(taken.next()).rejects.toThrow("closed before its end");
  });

  it("leaves a duplex stream open for writing after its input has ended", async () => {
    const socket = new Duplex({ read: () => undefined, write: () => undefined });
    socket.push(null);
    await withSource("send()", socket, readAll);
    expect(socket.writable).toBe(true);
  });

  it("destroys a transform after a successful call, but not a stream to a peer", async () => {
    const toPeer = new Duplex({ read: () => undefined, write: () => undefined });
    const transform = new PassThrough();
    await takeSource("send()", toPeer).return(callSucceeded);
    await takeSource("send()", transform).return(callSucceeded);
    expect([toPeer.destroyed, transform.destroyed]).toEqual([false, true]);
  });

  it("lets an HTTP client finish an upload that the call has abandoned", async () => {
    const server = createServer().listen(0, "127.0.0.1");
    onTestFinished(() => void server.close().closeAllConnections());
    await once(server, "listening");
    const { port } = server.address() as AddressInfo;
    const upload = request({ host: "127.0.0.1", port, method: "POST" });
    const uploaded = once(upload.end(Buffer.alloc(32 << 20)), "finish");
    const [incoming, response] = (await once(server, "request")) as [
      IncomingMessage,
      ServerResponse,
    ];
    await withSource("send()", incoming, (taken) => taken.next());
    // Closing a socket that has unread data resets its peer, so also wait for the server's side.
    await Promise.all([uploaded, finished(incoming)]);
    response.writeHead(409).end();
    const [received] = (await once(upload, "response")) as [IncomingMessage];
    await finished(received.resume());
    expect(received.statusCode).toBe(409);
  });
});
