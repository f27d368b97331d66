import { crc32 } from "node:zlib";
import { encodeMessages, type Message } from "@octopii/raft";
import * as fc from "fast-check";
import { describe, expect, it } from "vitest";
import { FrameStream } from "../../src/network/frame-stream.ts";
import { snapshotProtocol } from "../../src/network/snapshot-transfers.ts";
import { createContent, digest, digestChunks } from "../support/snapshot-harness.ts";
import {
  createInstallSnapshot,
  SnapshotTransferHarness,
} from "../support/snapshot-transfer-harness.ts";

const encode = (...messages: Message[]): Uint8Array => Buffer.concat(encodeMessages(messages));
const hash = (...parts: Uint8Array[]): Uint8Array =>
  Buffer.from(Uint32Array.of(crc32(Buffer.concat(parts))).buffer);

const message = encode(createInstallSnapshot(1));
const data = createContent(1_000);
const empty = new Uint8Array(0);
const valid = [message, data, empty, hash(message, data)];

/** Sends these frames. Returns what the receiver read, and its rejection. */
async function feed(harness: SnapshotTransferHarness, requests: readonly Uint8Array[]) {
  let received: unknown = "never called";
  harness.receive = async (_from, _message, incoming) => {
    received = await digestChunks(incoming).catch((error: unknown) => error);
    if (received instanceof Error) throw received;
  };
  const stream = (await harness.connect(1)).openStream(snapshotProtocol);
  const frames = new FrameStream(stream, 4_096);
  for (const request of requests) frames.write(request);
  stream.end();
  let result: Uint8Array = empty;
  while (result.length === 0) result = (await harness.settle(frames.read())) as Uint8Array;
  const error = result[0] === 0 ? null : new Error(Buffer.from(result.subarray(1)).toString());
  await harness.runPending();
  return { received, error };
}

describe("a snapshot receiver", () => {
  it("accepts requests in the documented format", async () => {
    const result = await feed(await SnapshotTransferHarness.open(), valid);
    expect(result).toEqual({ received: digest(data), error: null });
  });

  it.each([
    ["nothing", []],
    ["an empty chunk", [empty]],
    ["random bytes", [createContent(50)]],
    [
      "a message of the wrong type",
      [encode({ type: "TimeoutNow", group: 0, from: 1, to: 2, term: 3 })],
    ],
    ["two messages", [encode(createInstallSnapshot(1), createInstallSnapshot(1))]],
    ["no message", [encode()]],
  ])(
    "rejects a stream that starts with %s, without calling the handler",
    async (_what, requests) => {
      const harness = await SnapshotTransferHarness.open();
      expect(await feed(harness, requests)).toMatchObject({
        received: "never called",
        error: { message: expect.stringMatching(/^[A-Z].*\.$/) },
      });
      expect(harness.warnings).toHaveLength(1);
    },
  );

  it("rejects a message that names another node as its sender", async () => {
    const requests = [encode(createInstallSnapshot(3))];
    expect(await feed(await SnapshotTransferHarness.open(), requests)).toMatchObject({
      received: "never called",
      error: { message: "The snapshot sent by node 1 claims to be from node 3." },
    });
  });

  it.each([
    ["an early end", []],
    ["no checksum", [empty]],
    ["a checksum without the empty chunk", [hash(message, data)]],
    ["a wrong checksum", [empty, hash(message, createContent(1_000, 2))]],
    ["the checksum of the data alone", [empty, hash(data)]],
    ["a short checksum", [empty, hash(message, data).subarray(0, 3)]],
    ["more after the checksum", [empty, hash(message, data), data]],
  ])("throws from the iterator if the data is followed by %s", async (_what, rest) => {
    const harness = await SnapshotTransferHarness.open();
    const { received, error } = await feed(harness, [message, data, ...rest]);
    expect(received).toBeInstanceOf(Error);
    expect(error).toMatchObject({ message: (received as Error).message });
    expect((await feed(harness, valid)).error).toBeNull();
  });

  it("rejects a chunk above the frame limit", async () => {
    const large = createContent(128 * 1024 + 1);
    const requests = [message, large, empty, hash(message, large)];
    const { received, error } = await feed(await SnapshotTransferHarness.open(), requests);
    expect(received).not.toBe(digest(large));
    expect(error).toBeInstanceOf(Error);
  });

  it("never accepts altered bytes", async () => {
    const property = fc.property(
      fc.constantFrom(0, 1, 3),
      fc.nat(),
      fc.integer({ min: 1, max: 255 }),
      async (index, at, mask) => {
        const request = valid[index] as Uint8Array;
        const altered = request.map((byte, i) => (i === at % request.length ? byte ^ mask : byte));
        const harness = await SnapshotTransferHarness.open();
        const { error } = await feed(harness, valid.with(index, altered));
        expect(error).toBeInstanceOf(Error);
      },
    );
    await fc.assert(property, { numRuns: 60 });
  });
});
