import type { Connection, Stream, StreamClose } from "@octopii/interfaces";
/** Resolves with the next stream that the peer opens. */
export function nextStream(connection: Connection): Promise<Stream> {
  return new Promise((resolve) => {
    connection.onStream = (stream) => {
      connection.onStream = null;
      resolve(stream);
    };
  });
}

/** Resolves when the stream closes. An existing `onClose` callback is still called. */
export function waitForClose(stream: Stream): Promise<StreamClose> {
  const before = stream.onClose;
  return new Promise((resolve) => {
    stream.onClose = (close) => {
      before?.(close);
      resolve(close);
    };
  });
}

/** Passes each chunk to `onBytes`. Resolves when the peer's direction ends or the stream closes. */
export function drain(stream: Stream, onBytes: (bytes: Uint8Array) => void): Promise<void> {
  return new Promise((resolve) => {
    const readAvailable = () => {
      for (let bytes = stream.read(); bytes !== null; bytes = stream.read()) onBytes(bytes);
      if (stream.ended) resolve();
    };
    stream.onReadable = readAvailable;
    void waitForClose(stream).then(() => resolve());
    readAvailable();
  });
}

/** Reads the stream to its end. */
export async function readAll(stream: Stream): Promise<Uint8Array> {
  const pieces: Uint8Array[] = [];
  await drain(stream, (bytes) => pieces.push(bytes));
  return new Uint8Array(Buffer.concat(pieces));
}

/** Writes all pieces, respecting back-pressure, and ends the stream. */
export async function writeAll(stream: Stream, pieces: Iterable<Uint8Array>): Promise<void> {
  for (const piece of pieces) {
    if (stream.write(piece)) continue;
    await new Promise<void>((resolve) => {
      stream.onDrain = resolve;
    });
  }
  stream.end();
}

/** Echoes the data of every incoming stream. */
export function echo(connection: Connection): void {
  connection.onStream = (stream) => {
    const echoAvailable = () => {
      for (let bytes = stream.read(); bytes !== null; bytes = stream.read()) stream.write(bytes);
      if (stream.ended) stream.end();
    };
    stream.onReadable = echoAvailable;
    echoAvailable();
  };
}

/** Returns pseudo-random bytes, so that shifted or missing data is detected. */
export function pattern(length: number, seed = 1): Uint8Array {
  const bytes = new Uint8Array(length);
  let state = seed >>> 0 || 1;
  for (let i = 0; i < length; i += 1) {
    state = (Math.imul(state, 1_664_525) + 1_013_904_223) >>> 0;
    bytes[i] = state >>> 24;
  }
  return bytes;
}

export const text = (value: string): Uint8Array => new TextEncoder().encode(value);
export const toText = (bytes: Uint8Array | null): string =>
  bytes === null ? "" : new TextDecoder().decode(bytes);

/** Resolves after `count` event loop turns. */
export async function turns(count = 5): Promise<void> {
  for (let i = 0; i < count; i += 1) await new Promise((resolve) => setImmediate(resolve));
}

/** Waits until `condition` holds. */
export async function until(condition: () => boolean, timeoutMs = 20_000): Promise<void> {
  const start = performance.now();
  while (!condition()) {
    if (performance.now() - start > timeoutMs)
      throw new Error("Timed out waiting for a condition.");
    await new Promise((resolve) => setTimeout(resolve, 2));
  }
}
