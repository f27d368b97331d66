import * as fc from "fast-check";
import { describe, expect, it } from "vitest";
import { FrameDecoder, type FrameProblem, type FrameSink } from "../src/frames/frame-decoder.ts";
import {
  createFrame,
  encodePrefix,
  getPrefixSize,
  type OutgoingFrame,
} from "../src/frames/frame-encoder.ts";
import { frameTypes, rpcStreamCodes } from "../src/frames/frame-format.ts";
import {
  decodeMetadata,
  encodeMetadata,
  MetadataDecoder,
  MetadataEncoder,
} from "../src/frames/metadata.ts";
import { decodeRequestBody } from "../src/frames/request-body.ts";

interface Seen {
  readonly type: number;
  readonly flags: number;
  readonly extra: number;
  readonly callId: number;
  readonly body: number[];
}

class Recorder implements FrameSink {
  readonly seen: Seen[] = [];

  onFrame(
    type: number,
    flags: number,
    extra: number,
    callId: number,
    bytes: Uint8Array,
    start: number,
    end: number,
  ): FrameProblem | null {
    this.seen.push({ type, flags, extra, callId, body: [...bytes.subarray(start, end)] });
    return null;
  }
}

function encode(frame: OutgoingFrame): Uint8Array {
  const bytes = new Uint8Array(getPrefixSize(frame) + frame.payload.length);
  bytes.set(frame.payload, encodePrefix(frame, bytes, 0, 0));
  return bytes;
}

const frames = fc.array(
  fc.record({
    frameType: fc.constantFrom(frameTypes.response, frameTypes.error, frameTypes.cancel),
    flags: fc.nat(255),
    extra: fc.nat(65_535),
    callId: fc.integer({ min: 0, max: 0xffff_ffff }),
    payload: fc.uint8Array({ maxLength: 40 }),
  }),
  { maxLength: 8 },
);

function feed(
  decoder: FrameDecoder,
  stream: Uint8Array,
  cuts: readonly number[],
): FrameProblem | null {
  let from = 0;
  let problem: FrameProblem | null = null;
  for (const cut of [...cuts, stream.length]) {
    problem = decoder.push(stream.slice(from, cut));
    from = cut;
  }
  return problem;
}

describe("frames", () => {
  it("round-trips frames across arbitrary chunk boundaries", async () => {
    await fc.assert(
      fc.property(frames, fc.array(fc.nat(400), { maxLength: 12 }), (list, rawCuts) => {
        const stream = new Uint8Array(
          Buffer.concat(list.map((fields) => encode(createFrame(fields)))),
        );
        const cuts = rawCuts.filter((cut) => cut <= stream.length).sort((a, b) => a - b);
        const recorder = new Recorder();
        const decoder = new FrameDecoder(1_000_000, recorder);
        expect(feed(decoder, stream, cuts)).toBeNull();
        expect(recorder.seen).toEqual(
          list.map(({ frameType, payload, ...rest }) => ({
            type: frameType,
            ...rest,
            body: [...payload],
          })),
        );
        expect(decoder.bufferedBytes).toBe(0);
      }),
    );
  });

  it("decodes byte by byte and for every pair of split points", () => {
    const list = [
      createFrame({ frameType: 3, callId: 7, payload: new Uint8Array([1, 2, 3]) }),
      createFrame({ frameType: 5, callId: 9 }),
    ];
    const stream = new Uint8Array(Buffer.concat(list.map(encode)));
    const whole = new Recorder();
    new FrameDecoder(100, whole).push(stream.slice());
    expect(whole.seen).toHaveLength(2);
    for (let first = 0; first <= stream.length; first++) {
      for (let second = first; second <= stream.length; second++) {
        const recorder = new Recorder();
        expect(feed(new FrameDecoder(100, recorder), stream, [first, second])).toBeNull();
        expect(recorder.seen).toEqual(whole.seen);
      }
    }
    const bytewise = new Recorder();
    feed(new FrameDecoder(100, bytewise), stream, Array.from(stream.keys()));
    expect(bytewise.seen).toEqual(whole.seen);
  });

  it("never throws or over-buffers on arbitrary bytes", async () => {
    await fc.assert(
      fc.property(fc.array(fc.uint8Array({ maxLength: 64 }), { maxLength: 20 }), (chunks) => {
        const decoder = new FrameDecoder(65_536, new Recorder());
        let sum = 0;
        let first: FrameProblem | null = null;
        for (const chunk of chunks) {
          sum += chunk.length;
          const problem = decoder.push(chunk);
          if (first !== null) expect(problem).toBe(first);
          first ??= problem;
          expect(decoder.bufferedBytes).toBeLessThanOrEqual(sum);
        }
      }),
    );
  });

  it("does not allocate an announced gigabyte before it arrives", () => {
    const decoder = new FrameDecoder(1_073_741_824, new Recorder());
    const head = new Uint8Array(12);
    new DataView(head.buffer).setUint32(0, 1_000_000_000, true);
    const before = process.memoryUsage().arrayBuffers;
    for (let count = 0; count < 8; count++)
      expect(decoder.push(count === 0 ? head : new Uint8Array(1_000))).toBeNull();
    expect(process.memoryUsage().arrayBuffers - before).toBeLessThan(16_777_216);
    expect(decoder.bufferedBytes).toBe(7_012);
  });

  it.each([
    [
      "an oversized frame",
      [101, 0, 0, 0],
      rpcStreamCodes.frameTooLarge,
      /101 bytes exceeds the limit of 100.*maxFrameBytes/,
    ],
    [
      "a frame shorter than its header",
      [7, 0, 0, 0],
      rpcStreamCodes.malformedFrame,
      /shorter than its header/,
    ],
    [
      "an unknown version",
      [8, 0, 0, 0, 0x23, 0, 0, 0, 1, 0, 0, 0],
      rpcStreamCodes.unsupportedVersion,
      /version 2; expected 1/,
    ],
  ])("rejects %s with a code and a reason, however it is split", (_, bytes, code, reason) => {
    for (const cuts of [[], [1], [2, 3], [4]]) {
      const recorder = new Recorder();
      const problem = feed(new FrameDecoder(100, recorder), new Uint8Array(bytes), cuts);
      expect(problem?.code).toBe(code);
      expect(problem?.reason).toMatch(reason);
      expect(recorder.seen).toEqual([]);
    }
  });

  it("keeps the wire format stable", () => {
    const request = createFrame({
      frameType: frameTypes.oneWay,
      methodBytes: new Uint8Array([0x61, 0x62]),
      payload: new Uint8Array([9]),
    });
    expect([...encode(request)]).toEqual([11, 0, 0, 0, 0x12, 0, 2, 0, 0, 0, 0, 0, 0x61, 0x62, 9]);
    const error = createFrame({
      frameType: frameTypes.error,
      flags: 2,
      extra: 14,
      callId: 0x01020304,
    });
    expect([...encode(error)]).toEqual([8, 0, 0, 0, 0x14, 2, 14, 0, 4, 3, 2, 1]);
  });
});

describe("metadata", () => {
  const metadata = fc.dictionary(
    fc.string({ minLength: 1, maxLength: 20 }),
    fc.string({ maxLength: 40 }),
    {
      maxKeys: 6,
      noNullPrototype: true,
    },
  );

  it("round-trips and ignores trailing bytes", async () => {
    await fc.assert(
      fc.property(metadata, fc.uint8Array({ maxLength: 5 }), (entries, trailing) => {
        const block = encodeMetadata(entries);
        expect(block.length === 0).toBe(Object.keys(entries).length === 0);
        if (block.length === 0) return;
        const bytes = new Uint8Array([...block, ...trailing]);
        const decoded = decodeMetadata(bytes, 0, bytes.length);
        if (typeof decoded === "string") throw new Error(decoded);
        expect(decoded.next).toBe(block.length);
        expect({ ...decoded.metadata }).toEqual(entries);
      }),
    );
  });

  it("returns a message instead of throwing for truncated or random input", async () => {
    await fc.assert(
      fc.property(fc.uint8Array({ maxLength: 60 }), (bytes) => {
        const decoded = decodeMetadata(bytes, 0, bytes.length);
        if (typeof decoded !== "string") expect(decoded.next).toBeLessThanOrEqual(bytes.length);
      }),
    );
    const block = encodeMetadata({ key: "value" });
    for (let end = 0; end < block.length; end++)
      expect(typeof decodeMetadata(block, 0, end)).toBe("string");
  });

  it("gives each call its own entries when blocks are reused", async () => {
    const similar = fc.dictionary(fc.constantFrom("a", "b"), fc.constantFrom("", "x", "xy", "z"));
    await fc.assert(
      fc.property(fc.array(fc.tuple(similar, fc.nat(1)), { size: "+1" }), (calls) => {
        const [encoder, decoder] = [new MetadataEncoder(), new MetadataDecoder()];
        // A caller may change one object for each call, and a transport may reuse its buffer.
        const reused: Record<string, string> = {};
        const bytes = new Uint8Array(32);
        for (const [entries, cut] of calls) {
          for (const name of Object.keys(reused)) delete reused[name];
          const block = encoder.encode(Object.assign(reused, entries));
          expect([...block]).toEqual([...encodeMetadata(entries)]);
          bytes.set(block, 1);
          const end = 1 + block.length - cut;
          expect(decoder.decode(bytes, 1, end)).toEqual(decodeMetadata(bytes, 1, end));
        }
      }),
    );
  });

  it("keeps no slab of Buffer's pool alive for a reused block", () => {
    const [encoder, decoder] = [new MetadataEncoder(), new MetadataDecoder()];
    const [, second, third] = [1, 2, 3].map(() => encoder.encode({ token: "secret" }));
    expect(third).toBe(second);
    expect(third?.buffer.byteLength).toBe(third?.length);
    const block = encodeMetadata({ token: "secret" });
    const before = Buffer.allocUnsafe(8);
    decoder.decode(block, 0, block.length);
    // The next allocation is adjacent, unless it starts a new slab.
    expect(Buffer.allocUnsafe(8).byteOffset).toBeLessThanOrEqual(before.byteOffset + 8);
  });

  it("rejects an invalid key or an oversized block", () => {
    expect(() => encodeMetadata({ "": "x" })).toThrow(/1 to 255 bytes/);
    expect(() => encodeMetadata({ ["k".repeat(256)]: "x" })).toThrow(/1 to 255 bytes/);
    expect(() => encodeMetadata({ k: "x".repeat(8_192) })).toThrow(/limit is 8192/);
  });
});

describe("request bodies", () => {
  it("decodes or rejects arbitrary bytes without throwing", async () => {
    await fc.assert(
      fc.property(
        fc.uint8Array({ maxLength: 40 }),
        fc.nat(3),
        fc.nat(50),
        fc.constantFrom(1, 2),
        (bytes, flags, methodLength, type) => {
          const body = decodeRequestBody(
            type,
            flags,
            methodLength,
            bytes,
            0,
            bytes.length,
            new MetadataDecoder(),
          );
          if (typeof body === "string") return;
          expect(body.method).toHaveLength(methodLength);
          expect(body.payload.length).toBeLessThanOrEqual(bytes.length);
        },
      ),
    );
  });

  it("returns a plain Uint8Array payload for Buffer input", () => {
    const body = decodeRequestBody(
      frameTypes.oneWay,
      0,
      1,
      Buffer.from("abc"),
      0,
      3,
      new MetadataDecoder(),
    );
    if (typeof body === "string") throw new Error(body);
    expect(body.payload.constructor).toBe(Uint8Array);
    expect([...body.payload]).toEqual([98, 99]);
  });
});
