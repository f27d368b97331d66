import { transferWindowBytes } from "@octopii/common";
import type { Connection } from "@octopii/interfaces";
import * as fc from "fast-check";
import { describe, expect, it } from "vitest";
import { captureError } from "../support/promises.ts";
import { createContent, digest, digestChunks } from "../support/snapshot-harness.ts";
import {
  createInstallSnapshot,
  createSource,
  HangingSource,
  SnapshotTransferHarness,
  Source,
  windowBytes,
} from "../support/snapshot-transfer-harness.ts";

const neverAborted = new AbortController().signal;
const cancelled = { message: "The stream was cancelled, or its connection closed." };
const frameBytes = 64 * 1024;

/** Creates a promise that resolves when `open()` is called. */
function createGate(): { readonly opened: Promise<void>; open: () => void } {
  let open = (): void => undefined;
  const opened = new Promise<void>((resolve) => {
    open = resolve;
  });
  return { opened, open: () => open() };
}

/** Checks that the next snapshot is accepted, and that no transfer has left a stream behind. */
async function expectReusable(harness: SnapshotTransferHarness, connection: Connection) {
  harness.receive = async (_from, _message, incoming) => void (await digestChunks(incoming));
  const source = createSource(2, 1_000);
  await harness.settle(
    harness.transfers.send(connection, createInstallSnapshot(1), source, neverAborted),
  );
  await harness.runPending();
  expect([connection.stats().openStreams, harness.accepted[0]?.stats().openStreams]).toEqual([
    0, 0,
  ]);
}

describe("a snapshot transfer", () => {
  it("delivers the message and the data for any chunk sizes", async () => {
    const property = fc.property(
      fc.array(fc.integer({ min: 0, max: 200_000 }), { maxLength: 5 }),
      async (lengths) => {
        const harness = await SnapshotTransferHarness.open();
        const connection = await harness.connect();
        const chunks = lengths.map((length, at) => createContent(length, at));
        const taken: unknown[] = [];
        harness.receive = async (from, message, incoming) => {
          taken.push(from, message, await digestChunks(incoming));
        };
        const source = new Source(function* () {
          yield* chunks;
        });
        await harness.settle(
          harness.transfers.send(connection, createInstallSnapshot(1), source, neverAborted),
        );
        expect(taken).toEqual([1, createInstallSnapshot(1), digest(Buffer.concat(chunks))]);
        expect([source.finished, source.returned]).toEqual([true, 0]);
        await harness.runPending();
        await expectReusable(harness, connection);
        expect(harness.warnings).toEqual([]);
      },
    );
    await fc.assert(property, { numRuns: 20 });
  });

  it("resolves only after the receiver has stored the snapshot", async () => {
    const harness = await SnapshotTransferHarness.open();
    const stored = createGate();
    harness.receive = async (_from, _message, incoming) => {
      await digestChunks(incoming);
      await stored.opened;
    };
    let isAcknowledged = false;
    const sent = harness.transfers
      .send(await harness.connect(), createInstallSnapshot(1), createSource(2, 1_000), neverAborted)
      .then(() => {
        isAcknowledged = true;
      });
    await harness.runPending();
    expect(isAcknowledged).toBe(false);
    stored.open();
    await harness.settle(sent);
  });

  it("applies back-pressure, so that the data in flight is bounded", async () => {
    const harness = await SnapshotTransferHarness.open();
    const source = createSource(400, 50_000);
    let receivedBytes = 0;
    let maxInFlightBytes = 0;
    const resumeCallbacks: (() => void)[] = [];
    harness.receive = async (_from, _message, incoming) => {
      for await (const chunk of incoming) {
        expect(chunk.length).toBeLessThanOrEqual(frameBytes);
        receivedBytes += chunk.length;
        maxInFlightBytes = Math.max(maxInFlightBytes, source.pulledBytes - receivedBytes);
        await new Promise<void>((resolve) => resumeCallbacks.push(resolve));
      }
    };
    const connection = await harness.connect();
    const sent = harness.transfers.send(connection, createInstallSnapshot(1), source, neverAborted);
    await harness.runPending();
    // Half of the smallest congestion window.
    expect(receivedBytes).toBe(8_192);
    const stalled = source.pulledBytes;
    await harness.runPending();
    expect(source.pulledBytes).toBe(stalled);
    const isDone = sent.then(() => true);
    for (let turns = 0; turns < 20_000 && receivedBytes < 20_000_000; turns++) {
      resumeCallbacks.shift()?.();
      await harness.step();
    }
    resumeCallbacks.shift()?.();
    expect(await harness.settle(isDone)).toBe(true);
    expect(receivedBytes).toBe(20_000_000);
    // The flow-control window, one frame on each side, and the last chunk pulled.
    expect(maxInFlightBytes).toBeLessThanOrEqual(transferWindowBytes + 2 * frameBytes + 50_000);
    await expectReusable(harness, connection);
  });

  it("sends 128 MiB with bounded memory", async () => {
    const harness = await SnapshotTransferHarness.open();
    const source = createSource(512, 256 * 1024);
    let receivedBytes = 0;
    let maxInFlightBytes = 0;
    harness.receive = async (_from, _message, incoming) => {
      for await (const chunk of incoming) {
        receivedBytes += chunk.length;
        maxInFlightBytes = Math.max(maxInFlightBytes, source.pulledBytes - receivedBytes);
      }
    };
    await harness.settle(
      harness.transfers.send(
        await harness.connect(),
        createInstallSnapshot(1),
        source,
        neverAborted,
      ),
    );
    expect(receivedBytes).toBe(128 * 1024 * 1024);
    expect(maxInFlightBytes).toBeLessThanOrEqual(windowBytes + 2 * frameBytes + 256 * 1024);
  });

  it("succeeds early if the receiver does not need the data", async () => {
    const harness = await SnapshotTransferHarness.open();
    const source = createSource(1_000, 100_000);
    const connection = await harness.connect();
    await harness.settle(
      harness.transfers.send(connection, createInstallSnapshot(1), source, neverAborted),
    );
    expect(source.pulledBytes).toBeLessThan(1_000_000);
    expect(source.returned).toBe(1);
    await harness.runPending();
    await expectReusable(harness, connection);
  });
});

describe("a rejected snapshot transfer", () => {
  it.each([0, 3])("reports the reason after %i chunks", async (takes) => {
    const harness = await SnapshotTransferHarness.open();
    harness.receive = async (_from, _message, incoming) => {
      let taken = 0;
      for await (const _ of incoming) if (++taken > takes) break;
      throw new Error("the disk is full");
    };
    const source = createSource(1_000, 100_000);
    const connection = await harness.connect();
    const error = await harness.settle(
      captureError(
        harness.transfers.send(connection, createInstallSnapshot(1), source, neverAborted),
      ),
    );
    expect(error).toMatchObject({
      message: "node-2 did not accept the snapshot: the disk is full",
    });
    expect(source.returned).toBe(1);
    expect(source.pulledBytes).toBeLessThan(1_500_000);
    await harness.runPending();
    await expectReusable(harness, connection);
    expect(harness.warnings).toHaveLength(1);
  });

  it("fails immediately even if the source hangs", async () => {
    const harness = await SnapshotTransferHarness.open();
    harness.receive = () => Promise.reject(new Error("not now"));
    const source = new HangingSource();
    const error = await harness.settle(
      captureError(
        harness.transfers.send(
          await harness.connect(),
          createInstallSnapshot(1),
          source,
          neverAborted,
        ),
      ),
    );
    expect(error).toMatchObject({ message: "node-2 did not accept the snapshot: not now" });
    source.resume();
    await harness.runPending();
    expect(source.returned).toBe(1);
  });

  it("strips control characters from the reason and truncates it", async () => {
    const harness = await SnapshotTransferHarness.open();
    harness.receive = () =>
      Promise.reject(new Error(`x\r\n2030-01-01 info \u001b[2J\u2028${"y".repeat(100_000)}`));
    const error = (await harness.settle(
      captureError(
        harness.transfers.send(
          await harness.connect(),
          createInstallSnapshot(1),
          createSource(1, 1),
          neverAborted,
        ),
      ),
    )) as Error;
    expect(error.message).not.toMatch(/[\p{Cc}\u2028]/u);
    expect(error.message.length).toBeLessThan(1_000);
  });

  it("limits the concurrent snapshots of each peer", async () => {
    const harness = await SnapshotTransferHarness.open();
    const rest = createGate();
    harness.receive = async (_from, _message, incoming) => {
      await digestChunks(incoming);
      await rest.opened;
    };
    const [one, three] = [await harness.connect(1), await harness.connect(3)];
    const send = (connection: typeof one, from: number): Promise<unknown> =>
      captureError(
        harness.transfers.send(
          connection,
          createInstallSnapshot(from),
          createSource(3, 1_000),
          neverAborted,
        ),
      );
    const running = [send(one, 1), send(one, 1)];
    await harness.runPending();
    expect(await harness.settle(send(one, 1))).toMatchObject({
      message: expect.stringContaining("overloaded"),
    });
    const other = send(three, 3);
    await harness.runPending();
    rest.open();
    expect([
      ...(await harness.settle(Promise.all(running))),
      await harness.settle(other),
      await harness.settle(send(one, 1)),
    ]).toEqual([null, null, null, null]);
  });

  it("rejects a sender that is not a node", async () => {
    const harness = await SnapshotTransferHarness.open();
    const error = await harness.settle(
      captureError(
        harness.transfers.send(
          await harness.connect(null),
          createInstallSnapshot(1),
          createSource(1, 1),
          neverAborted,
        ),
      ),
    );
    expect(error).toMatchObject({
      message: expect.stringMatching(/^node-2 did not accept the snapshot/),
    });
  });
});

describe("an interrupted snapshot transfer", () => {
  it.each(["sender", "receiver"] as const)(
    "fails on both sides when the %s closes the connection",
    async (closer) => {
      const harness = await SnapshotTransferHarness.open();
      const connection = await harness.connect();
      let received: unknown = null;
      let receivedBytes = 0;
      harness.receive = async (_from, _message, incoming) => {
        for await (const chunk of incoming) {
          receivedBytes += chunk.length;
          if (receivedBytes > 500_000)
            (closer === "sender" ? connection : harness.accepted[0])?.close(0, "bye");
        }
      };
      const receive = harness.receive;
      harness.receive = async (...snapshot) => {
        received = await captureError(receive(...snapshot));
        throw received;
      };
      const source = createSource(1_000, 100_000);
      expect(
        await harness.settle(
          captureError(
            harness.transfers.send(connection, createInstallSnapshot(1), source, neverAborted),
          ),
        ),
      ).toMatchObject({
        message: expect.stringMatching(/^node-2 did not accept the snapshot: .*closed/),
      });
      await harness.runPending();
      expect(received).toMatchObject(cancelled);
      expect(source.returned).toBe(1);
      expect(receivedBytes).toBeLessThan(2_000_000);
      // The peer can try again.
      harness.receive = async (_from, _message, incoming) => void (await digestChunks(incoming));
      await harness.settle(
        harness.transfers.send(
          await harness.connect(),
          createInstallSnapshot(1),
          createSource(3, 100_000),
          neverAborted,
        ),
      );
    },
  );

  it("fails on both sides when the source throws", async () => {
    const harness = await SnapshotTransferHarness.open();
    let received: unknown = null;
    harness.receive = async (_from, _message, incoming) => {
      received = await captureError(digestChunks(incoming));
      throw received;
    };
    const source = new Source(function* () {
      // More than the window, so that the receiver has started to read.
      yield createContent(2 * windowBytes);
      throw new Error("the file is corrupt");
    });
    const connection = await harness.connect();
    const error = await harness.settle(
      captureError(
        harness.transfers.send(connection, createInstallSnapshot(1), source, neverAborted),
      ),
    );
    expect(error).toMatchObject({ message: "the file is corrupt" });
    await harness.runPending();
    expect(received).toMatchObject(cancelled);
    await expectReusable(harness, connection);
  });

  it("fails without reading the source if the connection is closed", async () => {
    const harness = await SnapshotTransferHarness.open();
    const connection = await harness.connect();
    connection.close(0, "bye");
    const source = createSource(1, 1);
    expect(
      await captureError(
        harness.transfers.send(connection, createInstallSnapshot(1), source, neverAborted),
      ),
    ).toMatchObject({
      message: expect.stringContaining("closed"),
    });
    expect(source.pulledBytes).toBe(0);
  });
});

describe("an aborted snapshot transfer", () => {
  const reason = new Error("stalled");
  const slow = async (
    _from: unknown,
    _message: unknown,
    incoming: AsyncIterable<Uint8Array>,
  ): Promise<void> => {
    for await (const _ of incoming) await new Promise(() => undefined);
  };
  const hanging = (): HangingSource => new HangingSource();
  const hangingAtTheEnd = async (
    _from: unknown,
    _message: unknown,
    incoming: AsyncIterable<Uint8Array>,
  ): Promise<void> => {
    await digestChunks(incoming);
    await new Promise(() => undefined);
  };
  const draining = async (
    _from: unknown,
    _message: unknown,
    incoming: AsyncIterable<Uint8Array>,
  ): Promise<void> => {
    await digestChunks(incoming);
  };

  it.each([
    ["waits for buffer space", slow, () => createSource(1_000, 100_000), 1],
    ["waits for its source", draining, hanging, 1],
    ["waits for the response", hangingAtTheEnd, () => createSource(2, 1_000), 0],
  ] as const)(
    "rejects with the abort reason while it %s",
    async (_what, receive, source, returned) => {
      const harness = await SnapshotTransferHarness.open();
      harness.receive = receive;
      const connection = await harness.connect();
      const controller = new AbortController();
      const chunks = source();
      const sent = captureError(
        harness.transfers.send(connection, createInstallSnapshot(1), chunks, controller.signal),
      );
      await harness.runPending();
      controller.abort(reason);
      expect(await harness.settle(sent)).toBe(reason);
      if (chunks instanceof HangingSource) chunks.resume();
      await harness.runPending();
      expect(chunks.returned).toBe(returned);
      await expectReusable(harness, connection);
    },
  );

  it("opens no stream if the signal is already aborted", async () => {
    const harness = await SnapshotTransferHarness.open();
    const connection = await harness.connect();
    const source = createSource(1, 1);
    const sent = harness.transfers.send(
      connection,
      createInstallSnapshot(1),
      source,
      AbortSignal.abort(reason),
    );
    expect(await captureError(sent)).toBe(reason);
    expect([connection.stats().openStreams, source.pulledBytes]).toEqual([0, 0]);
  });

  it("makes the receiver's iterator throw", async () => {
    const harness = await SnapshotTransferHarness.open();
    let received: unknown = null;
    harness.receive = async (_from, _message, incoming) => {
      received = await captureError(digestChunks(incoming));
      throw received;
    };
    const controller = new AbortController();
    const sent = captureError(
      harness.transfers.send(
        await harness.connect(),
        createInstallSnapshot(1),
        hanging(),
        controller.signal,
      ),
    );
    await harness.runPending();
    expect(received).toBe(null);
    controller.abort(reason);
    await harness.settle(sent);
    await harness.runPending();
    expect(received).toMatchObject(cancelled);
  });

  it("rejects the sender and the pending read when the receiver times out", async () => {
    const harness = await SnapshotTransferHarness.open();
    const timeout = createGate();
    let pending: Promise<unknown> = Promise.resolve();
    harness.receive = async (_from, _message, incoming) => {
      const iterator = incoming[Symbol.asyncIterator]();
      await iterator.next();
      pending = captureError(iterator.next());
      void iterator.return?.();
      await timeout.opened;
      throw new Error("No progress for 30000 ms.");
    };
    const source = hanging();
    const sent = captureError(
      harness.transfers.send(
        await harness.connect(),
        createInstallSnapshot(1),
        source,
        neverAborted,
      ),
    );
    await harness.runPending();
    timeout.open();
    expect(await harness.settle(sent)).toMatchObject({
      message: "node-2 did not accept the snapshot: No progress for 30000 ms.",
    });
    expect(await harness.settle(pending)).toMatchObject(cancelled);
    source.resume();
    await harness.runPending();
    expect(source.returned).toBe(1);
  });
});
