import {
  createFrame,
  encodePrefix,
  type FrameFields,
  getPrefixSize,
} from "../../src/frames/frame-encoder.ts";
import { bytesCodec, defineStream, type StreamMethod, textCodec } from "../../src/index.ts";

export const chat: StreamMethod<string, string> = defineStream("chat", {
  request: textCodec,
  response: textCodec,
});
export const blobs: StreamMethod<Uint8Array, Uint8Array> = defineStream("blobs", {
  request: bytesCodec,
  response: bytesCodec,
});

/** What a reader has seen so far. */
export interface Reading<T> {
  readonly messages: T[];
  /** `done`, the error, or undefined while the stream is open. */
  end?: unknown;
}

/** Reads a stream in the background. */
export function read<T>(source: AsyncIterable<T>): Reading<T> {
  const reading: Reading<T> = { messages: [] };
  void (async () => {
    try {
      for await (const message of source) reading.messages.push(message);
      reading.end = "done";
    } catch (error) {
      reading.end = error;
    }
  })();
  return reading;
}

/** Counts how a source is used. */
export interface Source<T> extends AsyncIterable<T> {
  pulled: number;
  returned: boolean;
}

/** Creates a source that yields `message` `count` times and then waits forever. */
export function createSource<T>(message: T, count: number = Number.POSITIVE_INFINITY): Source<T> {
  const source: Source<T> = {
    pulled: 0,
    returned: false,
    [Symbol.asyncIterator]: () => ({
      next: async () =>
        source.pulled++ < count ? { value: message } : new Promise<never>(() => undefined),
      return: async () => {
        source.returned = true;
        return { done: true, value: undefined };
      },
    }),
  };
  return source;
}

export function encodeFrame(fields: FrameFields, remainingMs = 0): Uint8Array {
  const frame = createFrame(fields);
  const bytes = new Uint8Array(getPrefixSize(frame) + frame.payload.length);
  bytes.set(frame.payload, encodePrefix(frame, bytes, 0, -remainingMs));
  return bytes;
}
