/** The sources and byte-like values of Node.js, for the packages' table tests. */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { createReadStream, writeFileSync } from "node:fs";
import { createServer, type IncomingMessage, request } from "node:http";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { PassThrough, Readable, Writable } from "node:stream";
import { pipeline } from "node:stream/promises";
import { runInNewContext } from "node:vm";
import { createGunzip, gzipSync } from "node:zlib";
import { onTestFinished } from "vitest";

/** Lines of text that fill several chunks of a file stream, but fit into a pipe. */
export const sourceContent: Buffer<ArrayBuffer> = Buffer.from(
  Array.from({ length: 3_000 }, (_, row) => `row ${row}\n`).join(""),
);

/** A source, wrapped so that no `await` comes between its creation and the call that reads it. */
export type OpenSource = () => AsyncIterable<Uint8Array>;

/** Prepares a source. It may create files in `directory`. */
export type PrepareSource = (directory: string) => OpenSource | Promise<OpenSource>;

const halves = (): Buffer[] => [sourceContent.subarray(0, 999), sourceContent.subarray(999)];

function writeContent(directory: string): string {
  const path = join(directory, "source.txt");
  writeFileSync(path, sourceContent);
  return path;
}

function spawnCopy(path: string): Readable {
  const script = "process.stdout.write(require('fs').readFileSync(process.argv[1]))";
  return spawn(process.execPath, ["-e", script, path]).stdout;
}

async function* encodeLines(lines: AsyncIterable<string>): AsyncGenerator<Uint8Array> {
  for await (const line of lines) yield Buffer.from(`${line}\n`);
}

async function listen(onRequest?: Parameters<typeof createServer>[1]) {
  const server = createServer({}, onRequest).listen(0, "127.0.0.1");
  onTestFinished(() => {
    server.closeAllConnections();
    server.close();
  });
  await once(server, "listening");
  return { server, url: `http://127.0.0.1:${(server.address() as AddressInfo).port}` };
}

/** Sources that `pipeline()` reads to their end. */
export const readableSources: Readonly<Record<string, PrepareSource>> = {
  "Readable.from()": () => () => Readable.from(halves()),
  "an empty stream": () => () => Readable.from([]),
  "a file stream": (directory) => () => createReadStream(writeContent(directory)),
  "a file stream with a data listener": (directory) => () =>
    createReadStream(writeContent(directory)).on("data", () => undefined),
  "a stream whose header was read": () => () => {
    const stream = new PassThrough().end(sourceContent);
    stream.read(10);
    return stream;
  },
  "a child's stdout": (directory) => () => spawnCopy(writeContent(directory)),
  "a generator over readline": (directory) => () =>
    encodeLines(createInterface({ input: createReadStream(writeContent(directory)) })),
  "a zlib stream": () => () => createGunzip().end(gzipSync(sourceContent)),
  "a generator that reuses its buffer": () =>
    async function* () {
      const buffer = Buffer.alloc(1_000);
      for (let at = 0; at < sourceContent.length; at += buffer.length)
        yield buffer.subarray(0, sourceContent.copy(buffer, 0, at));
    },
  "a web stream": () => () => new Blob([sourceContent]).stream(),
  "a web stream whose header was read": async () => {
    const stream = Readable.toWeb(Readable.from(halves()));
    const reader = stream.getReader();
    await reader.read();
    reader.releaseLock();
    return () => stream;
  },
  "the body of a fetch": async () => {
    const { url } = await listen((_, response) => response.end(sourceContent));
    // Node.js cancels an unread body when its response is garbage collected.
    const response = await fetch(url);
    return () => response.body as AsyncIterable<Uint8Array>;
  },
  "an HTTP server's request": async () => {
    const { server, url } = await listen();
    const upload = request(url, { method: "POST" }).on("error", () => undefined);
    upload.end(sourceContent);
    const [incoming] = (await once(server, "request")) as [IncomingMessage];
    return () => incoming;
  },
};

/** Sources for which `pipeline()` fails, or which were used up. A call must fail for each. */
export const failingSources: Readonly<Record<string, PrepareSource>> = {
  "a missing file": (directory) => () => createReadStream(join(directory, "missing")),
  "a stream that fails halfway": () => () =>
    Readable.from(halves()).map((half: Buffer) => {
      if (half.length > 999) throw new Error("The disk failed");
      return half;
    }),
  "a destroyed stream": () => () => Readable.from(halves()).destroy(),
  "a stream that was read to its end": async () => {
    const stream = Readable.from(halves());
    await stream.toArray();
    return () => stream;
  },
  "a cancelled web stream": async () => {
    const stream = new Blob([sourceContent]).stream();
    await stream.cancel();
    return () => stream;
  },
  "a locked web stream": () => () => {
    const stream = new Blob([sourceContent]).stream();
    stream.getReader();
    return stream;
  },
};

/** Returns the bytes that `pipeline()` delivers from a source. A table test expects the same. */
export async function readWithPipeline(prepare: PrepareSource, directory: string): Promise<Buffer> {
  const chunks: Buffer[] = [];
  const sink = new Writable({
    write(chunk: Buffer, _encoding, done) {
      chunks.push(Buffer.from(chunk));
      done();
    },
  });
  const open = await prepare(directory);
  await pipeline(open(), sink);
  return Buffer.concat(chunks);
}

/** Values that are a `Uint8Array` with the bytes 1, 2 and 3. */
export const byteValues: Readonly<Record<string, () => Uint8Array>> = {
  "a Uint8Array": () => Uint8Array.of(1, 2, 3),
  "a pooled Buffer": () => Buffer.from([1, 2, 3]),
  "a view into a larger buffer": () => Uint8Array.of(9, 1, 2, 3, 9).subarray(1, 4),
  "a Uint8Array of another realm": () => runInNewContext("Uint8Array.of(1, 2, 3)"),
  "a view of shared memory": () => {
    const bytes = new Uint8Array(new SharedArrayBuffer(3));
    bytes.set([1, 2, 3]);
    return bytes;
  },
};

/** Values that resemble bytes, and must be refused wherever bytes are expected. */
export const nonByteValues: Readonly<Record<string, () => unknown>> = {
  "a string": () => "abc",
  "a number": () => 3,
  "an array": () => [1, 2, 3],
  "an ArrayBuffer": () => Uint8Array.of(1, 2, 3).buffer,
  "a DataView": () => new DataView(Uint8Array.of(1, 2, 3).buffer),
  "a Float64Array": () => Float64Array.of(1.5, 300),
  "a Blob": () => new Blob(["abc"]),
  "a Buffer's JSON form": () => Buffer.from("abc").toJSON(),
};
