import { createHash } from "node:crypto";
import { encodeMessages, type Message } from "@octopii/raft";
import fc from "fast-check";
import { describe, expect, it } from "vitest";
import { snapshotProtocol } from "../../src/network/raft/snapshot-streams.js";
import { captureError } from "../support/promises.js";
import { createContent, digest, digestChunks } from "../support/snapshot-harness.js";
import {
  createInstallSnapshot,
  createSource,
  SnapshotStreamHarness,
} from "../support/snapshot-stream-harness.js";

const neverAborted = new AbortController().signal;
const interrupted = { code: "OCTOPII_CORE_SNAPSHOT_INTERRUPTED" };

/** Encodes a frame: length prefix, kind and payload. */
function frame(kind: number, ...parts: readonly Uint8Array[]): Uint8Array {
  const body = Buffer.concat([Uint8Array.of(kind), ...parts]);
  const prefix = new Uint8Array(4);
  new DataView(prefix.buffer).setUint32(0, body.length, true);
  return new Uint8Array(Buffer.concat([prefix, body]));
}

const encoded = (...messages: Message[]): Uint8Array => Buffer.concat(encodeMessages(messages));
const message = encoded(createInstallSnapshot(1));
const data = createContent(1_000);

function endFrame(length: number, ...hashed: readonly Uint8Array[]): Uint8Array {
  const bytes = new Uint8Array(8);
  new DataView(bytes.buffer).setBigUint64(0, BigInt(length), true);
  return frame(3, bytes, createHash("sha256").update(Buffer.concat(hashed)).digest());
}

const validFrames = [frame(1, message), frame(2, data), endFrame(1_000, message, data)];
const heartbeat: Message = {
  type: "Heartbeat",
  group: 0,
  from: 1,
  to: 2,
  term: 3,
  commitIndex: 0,
  readRound: 0,
};

/** Sends `bytes` and ends the stream. Returns what the receiver read and its response. */
async function feed(
  harness: SnapshotStreamHarness,
  bytes: readonly Uint8Array[],
): Promise<{ received: unknown; response: string }> {
  let received: unknown = "never called";
  harness.receive = async (_from, _message, incoming) => {
    received = await digestChunks(incoming).catch((error: unknown) => error);
    if (received instanceof Error) throw received;
  };
  const connection = await harness.connect(1);
  const stream = connection.openStream(snapshotProtocol);
  const response: Uint8Array[] = [];
  stream.onReadable = () => {
    for (let chunk = stream.read(); chunk !== null; chunk = stream.read()) response.push(chunk);
  };
  try {
    for (const part of bytes) {
      stream.write(part);
      await harness.step();
    }
    stream.end();
  } catch {
    // The receiver already stopped the stream, which is expected for invalid input.
  }
  await harness.runPending();
  connection.close(0, "done");
  await harness.runPending();
  const text = Buffer.concat(response);
  return { received, response: `${text[4]} ${text.subarray(5).toString()}` };
}

describe("a snapshot receiver", () => {
  it("accepts frames in the documented wire format", async () => {
    const { received, response } = await feed(await SnapshotStreamHarness.open(), validFrames);
    expect([received, response]).toEqual([digest(data), "4 "]);
  });

  it.each([
    ["data without a message", [frame(2, data)]],
    ["nothing", []],
    ["an empty frame", [Uint8Array.of(0, 0, 0, 0)]],
    ["random bytes as the message", [frame(1, createContent(50))]],
    ["a message of an unknown format", [frame(1, Uint8Array.of(99), message.subarray(1))]],
    ["a message of the wrong type", [frame(1, encoded(heartbeat))]],
    ["two messages", [frame(1, encoded(createInstallSnapshot(1), createInstallSnapshot(1)))]],
    ["no message", [frame(1, encoded())]],
  ])("rejects a stream that starts with %s, without calling the handler", async (_what, frames) => {
    const harness = await SnapshotStreamHarness.open();
    const { received, response } = await feed(harness, frames);
    expect(received).toBe("never called");
    expect(response).toMatch(/^5 [A-Z].*\.$/);
    expect(harness.warnings).toHaveLength(1);
  });

  it("rejects a message that names another node as its sender", async () => {
    const { received, response } = await feed(await SnapshotStreamHarness.open(), [
      frame(1, encoded(createInstallSnapshot(3))),
    ]);
    expect([received, response]).toEqual([
      "never called",
      "5 The snapshot sent by node 1 claims to be from node 3.",
    ]);
  });

  it.each([
    ["an unknown kind", [frame(9, data)]],
    ["a response frame", [frame(4)]],
    ["an empty frame", [Uint8Array.of(0, 0, 0, 0)]],
    ["a second message", [frame(1, message)]],
    ["an empty data frame", [frame(2), endFrame(1_000, message, data)]],
    ["an early end", []],
    ["half a frame", [frame(2, data).subarray(0, 500)]],
    ["a wrong checksum", [endFrame(1_000, message, createContent(1_000, 2))]],
    ["the checksum of the data alone", [endFrame(1_000, data)]],
    ["a wrong length", [endFrame(1_001, message, data)]],
    ["a short last frame", [endFrame(1_000, message, data).subarray(0, 20)]],
    ["an overlong last frame", [frame(3, new Uint8Array(41))]],
    ["more after the end", [endFrame(1_000, message, data), frame(2, data)]],
  ])("throws from the iterator if the stream continues with %s", async (_what, frames) => {
    const harness = await SnapshotStreamHarness.open();
    const { received, response } = await feed(harness, [...validFrames.slice(0, 2), ...frames]);
    expect(received).toMatchObject(interrupted);
    expect(response).toBe(`5 ${(received as Error).message}`);
    // The peer can still send a valid snapshot.
    expect((await feed(harness, validFrames)).response).toBe("4 ");
  });

  it.each([
    ["4 GiB", Uint8Array.of(255, 255, 255, 255)],
    ["one byte over the limit", Uint8Array.of(1, 0, 2, 0)],
  ])("stops the stream as soon as a frame announces a length of %s", async (_what, prefix) => {
    const harness = await SnapshotStreamHarness.open();
    let received: unknown = null;
    harness.receive = async (_from, _message, incoming) => {
      received = await captureError(digestChunks(incoming));
      throw received;
    };
    for (const begin of [[], validFrames.slice(0, 2)]) {
      const connection = await harness.connect(1);
      const stream = connection.openStream(snapshotProtocol);
      for (const part of [...begin, prefix]) stream.write(part);
      await harness.runPending();
      // The receiver stopped the stream; the sender did not end it.
      expect(() => stream.write(data)).toThrow(/peer stopped reading/);
      expect(stream.read()?.subarray(4)).toEqual(
        new TextEncoder().encode("\x05A frame is longer than 131072 bytes."),
      );
      await harness.runPending();
      expect(harness.accepted.at(-1)?.stats().openStreams).toBe(0);
    }
    expect(received).toMatchObject({
      ...interrupted,
      message: "A frame is longer than 131072 bytes.",
    });
  });

  it("never throws from a callback or accepts altered data, for any input", async () => {
    const whole = new Uint8Array(Buffer.concat(validFrames));
    const property = fc.asyncProperty(
      fc.array(fc.record({ at: fc.nat(whole.length - 1), byte: fc.nat(255) }), {
        minLength: 1,
        maxLength: 3,
      }),
      fc.nat(whole.length),
      async (changes, cut) => {
        const bytes = whole.slice();
        for (const { at, byte } of changes) bytes[at] = byte;
        const { received, response } = await feed(await SnapshotStreamHarness.open(), [
          bytes.subarray(0, cut),
          bytes.subarray(cut),
        ]);
        if (response === "4 ")
          expect([received, digest(bytes)]).toEqual([digest(data), digest(whole)]);
        else expect(response).toMatch(/^5 /);
      },
    );
    await fc.assert(property, { numRuns: 60 });
  });

  it("reads no faster than the handler consumes", async () => {
    const harness = await SnapshotStreamHarness.open();
    harness.receive = async (_from, _message, incoming) => {
      await incoming[Symbol.asyncIterator]().next();
      await new Promise(() => undefined);
    };
    const connection = await harness.connect(1);
    const stream = connection.openStream(snapshotProtocol);
    stream.write(frame(1, message));
    let written = 0;
    const flood = (): void => {
      while (stream.write(frame(2, new Uint8Array(60_000)))) written += 60_000;
      written += 60_000;
    };
    stream.onDrain = flood;
    flood();
    await harness.runPending();
    expect(written).toBeLessThan(600_000);
    connection.close(0, "done");
  });
});

describe("a snapshot sender", () => {
  const responses: readonly (readonly [string, readonly Uint8Array[]])[] = [
    ["nothing at all", []],
    ["random bytes", [createContent(40)]],
    ["an unknown kind", [frame(9)]],
    ["an acknowledgement with a payload", [frame(4, data)]],
    ["an oversized frame", [Uint8Array.of(255, 255, 255, 255)]],
    ["half a frame", [frame(4).subarray(0, 3)]],
  ];

  it.each(responses)(
    "fails with SNAPSHOT_INTERRUPTED if the response is %s",
    async (_what, frames) => {
      const harness = await SnapshotStreamHarness.open();
      harness.onStream = (stream) => {
        for (const part of frames) stream.write(part);
        stream.end();
      };
      const source = createSource(1_000, 100_000);
      const error = await harness.settle(
        captureError(
          harness.streams.sendSnapshot(
            await harness.connect(),
            createInstallSnapshot(1),
            source,
            neverAborted,
          ),
        ),
      );
      expect(error).toMatchObject(interrupted);
      expect(source.returned).toBe(1);
    },
  );

  it("fails with SNAPSHOT_INTERRUPTED if the stream is reset", async () => {
    const harness = await SnapshotStreamHarness.open();
    harness.onStream = (stream) => {
      stream.reset(9);
      stream.stop(9);
    };
    const error = await harness.settle(
      captureError(
        harness.streams.sendSnapshot(
          await harness.connect(),
          createInstallSnapshot(1),
          createSource(9, 100_000),
          neverAborted,
        ),
      ),
    );
    expect(error).toMatchObject({
      ...interrupted,
      message: expect.stringMatching(/^The stream to node-2 closed \(\w+, code 9\)/),
    });
  });

  it("waits for a response until aborted if the peer stops reading", async () => {
    const harness = await SnapshotStreamHarness.open();
    harness.onStream = (stream) => stream.stop(9);
    const controller = new AbortController();
    const source = createSource(1_000, 100_000);
    const sent = captureError(
      harness.streams.sendSnapshot(
        await harness.connect(),
        createInstallSnapshot(1),
        source,
        controller.signal,
      ),
    );
    await harness.runPending();
    const pulled = source.pulledBytes;
    await harness.runPending();
    expect(source.pulledBytes).toBe(pulled);
    const reason = new Error("stalled");
    controller.abort(reason);
    expect(await harness.settle(sent)).toBe(reason);
  });
});
