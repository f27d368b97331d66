/**
 * Records the frames between a real client and a real server. To verify a recording, the same
 * scenario runs twice: the server receives the recorded requests in place of the client's, and then
 * the client receives the recorded responses in place of the server's.
 */
import assert from "node:assert/strict";
import type { Stream, Transport } from "../../packages/interfaces/src/index.ts";
import type { World } from "../../packages/testkit/testing/src/index.ts";
import { decodeText, type Format, packMessages, unpackMessages } from "./fixture.ts";
import { simulate } from "./simulation.ts";

type Sender = "client" | "server";
/** Returns the frame to deliver in place of `frame`. */
type Replace = (name: string, frame: Buffer) => Uint8Array;

/**
 * @param getPrefix - Names the calls that a later release has inserted, so that no others shift.
 */
type Tap = (transport: Transport, getPrefix?: () => string) => Transport;

/** Makes calls one at a time over `tap(transport)`, and asserts their results. */
type Scenario = (world: World, tap: Tap) => Promise<void>;

export function defineConversation(scenario: Scenario): Format {
  const run = (replace: Replace) =>
    simulate((world) =>
      scenario(world, (transport, prefix) => tapTransport(transport, replace, prefix)),
    );
  return {
    async record() {
      const frames = new Map<string, Uint8Array>();
      await run((name, frame) => {
        frames.set(name, frame);
        return frame;
      });
      return packMessages(frames);
    },
    async verify(files) {
      const all = unpackMessages(files);
      for (const sender of ["client", "server"]) {
        const unused = new Map([...all].filter(([name]) => name.startsWith(sender)));
        const sessions = new SessionIds();
        await run((name, frame) => {
          const recorded = unused.get(name);
          unused.delete(name);
          sessions.learn(all.get(name), frame);
          return sessions.translate(recorded ?? frame);
        });
        assert.deepEqual([...unused.keys()], [], "Some recorded frames were not sent.");
      }
    },
  };
}

/**
 * A server draws the ID of a session at random, so any change to its code can give another ID than
 * the recorded one. A request that has the recorded ID must then name the session that it has
 * really opened.
 */
class SessionIds {
  readonly #pairs: [recorded: Buffer, current: Buffer][] = [];

  /** Compares two frames. A response that opens a session has its ID in decimal digits. */
  learn(recorded: Uint8Array | undefined, current: Uint8Array): void {
    const [before, after] = [recorded, current].map((frame) => /\d{12,16}/.exec(decodeText(frame)));
    if (before && after) this.#pairs.push([encodeId(before[0]), encodeId(after[0])]);
  }

  translate(recorded: Uint8Array): Uint8Array {
    const frame = Buffer.from(recorded);
    for (const [before, after] of this.#pairs)
      if (frame.includes(before)) after.copy(frame, frame.indexOf(before));
    return frame;
  }
}

function encodeId(digits: string): Buffer {
  const bytes = Buffer.alloc(8);
  bytes.writeBigUInt64LE(BigInt(digits));
  return bytes;
}

/** Returns a view of `target` in which some methods are replaced. */
function override<T extends object>(target: T, methods: Partial<T>): T {
  return new Proxy(target, {
    get(_, key) {
      const value = methods[key as keyof T] ?? target[key as keyof T];
      return typeof value === "function" ? value.bind(target) : value;
    },
    set: (_, key, value) => Reflect.set(target, key, value),
  });
}

function tapTransport(transport: Transport, replace: Replace, getPrefix = () => ""): Transport {
  const counts = new Map<string, number>();
  const number = (call: string): string => {
    const name = getPrefix() + call;
    counts.set(name, (counts.get(name) ?? 0) + 1);
    return `${name} ${counts.get(name)}`;
  };
  return override(transport, {
    async connect(address, options) {
      const connection = await transport.connect(address, options);
      return override(connection, {
        openStream: (...args) => tapStream(connection.openStream(...args), number, replace),
      });
    },
  });
}

/** RPC frames are named after their call, so that an additional call does not shift the names. */
function tapStream(stream: Stream, number: (name: string) => string, replace: Replace): Stream {
  const calls = new Map<number, string>();
  const onFrame = (sender: Sender, frame: Buffer): Uint8Array => {
    if (!stream.protocol.startsWith("octopii/rpc/"))
      return replace(number(`${sender} ${stream.protocol} kind ${frame[4]} frame`), frame);
    const type = frame.readUInt8(4) & 15;
    const callId = frame.readUInt32LE(8);
    if (type <= 2) {
      const start = type === 1 ? 16 : 12;
      calls.set(callId, number(frame.toString("utf8", start, start + frame.readUInt16LE(6))));
    }
    const name = `${sender} ${stream.protocol} ${calls.get(callId)} type ${type} frame`;
    const replaced = Buffer.from(replace(number(name), frame));
    replaced.writeUInt32LE(callId, 8);
    return replaced;
  };
  const outgoing = splitFrames((frame) => onFrame("client", frame));
  const incoming = splitFrames((frame) => onFrame("server", frame));
  return override(stream, {
    write(bytes) {
      const frames = outgoing(bytes);
      return frames.length === 0 || stream.write(frames);
    },
    read() {
      for (let bytes = stream.read(); bytes !== null; bytes = stream.read()) {
        const frames = incoming(bytes);
        if (frames.length > 0) return frames;
      }
      return null;
    },
  });
}

/** Returns a function that buffers bytes and returns the complete length-prefixed frames. */
function splitFrames(map: (frame: Buffer) => Uint8Array): (bytes: Uint8Array) => Uint8Array {
  let rest = Buffer.alloc(0);
  return (bytes) => {
    rest = Buffer.concat([rest, bytes]);
    const frames: Uint8Array[] = [];
    while (rest.length >= 4 && rest.length >= 4 + rest.readUInt32LE(0)) {
      const end = 4 + rest.readUInt32LE(0);
      frames.push(map(rest.subarray(0, end)));
      rest = rest.subarray(end);
    }
    return new Uint8Array(Buffer.concat(frames));
  };
}
