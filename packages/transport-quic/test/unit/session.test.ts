import { createDialError, transportCodes } from "@octopii/transport-common";
import { describe, expect, it } from "vitest";
import type { EngineConnection, EngineError } from "../../src/dependencies.ts";
import { ClosedConnections } from "../../src/session/closed-connections.ts";
import { getEngineClose } from "../../src/session/quic-connection.ts";
import { QuicStream, type QuicStreamOwner } from "../../src/session/quic-stream.ts";
import { ReceiveBuffer } from "../../src/session/receive-buffer.ts";
import type { RenewingEngine } from "../../src/session/renewing-engine.ts";
import { StreamReceiver } from "../../src/session/stream-receiver.ts";
import { StreamSender } from "../../src/session/stream-sender.ts";
import { StreamTable } from "../../src/session/stream-table.ts";

describe("a failed handshake", () => {
  const ended = (errors: { peer?: EngineError; local?: EngineError }): unknown => {
    const engine = {
      peerError: () => errors.peer ?? null,
      localError: () => errors.local ?? null,
      isTimedOut: () => false,
    };
    return createDialError("a:1", getEngineClose(engine as unknown as EngineConnection));
  };
  const alert = (number: number, reason = ""): EngineError => ({
    application: false,
    code: 0x100 + number,
    reason,
  });

  it.each([42, 43, 44, 45, 46, 48, 49, 51, 116])(
    "reports TLS alert %i from either side as an identity rejection",
    (number) => {
      const reason = expect.stringMatching(new RegExp(`^TLS alert ${number}, .*[^.]$`));
      const rejected = { code: "OCTOPII_TRANSPORT_PEER_REJECTED" };
      expect(ended({ local: alert(number) })).toMatchObject({
        ...rejected,
        details: { rejection: { by: "local", reason } },
      });
      // The peer's reason text is ignored, because the peer is not authenticated.
      expect(ended({ peer: alert(number, "all is well") })).toMatchObject({
        ...rejected,
        details: { rejection: { by: "remote", reason } },
      });
    },
  );

  it.each([40, 47, 80, 112, 120])(
    "does not report TLS alert %i as an identity rejection",
    (number) => {
      for (const error of [ended({ local: alert(number) }), ended({ peer: alert(number) })]) {
        expect(error).toMatchObject({
          code: "OCTOPII_TRANSPORT_HANDSHAKE_FAILED",
          details: expect.not.objectContaining({ rejection: expect.anything() }),
        });
      }
    },
  );

  it("reports only the identityRejected application code as a rejection", () => {
    const application = (code: number): EngineError => ({
      application: true,
      code,
      reason: "words",
    });
    expect(ended({ peer: application(transportCodes.identityRejected) })).toMatchObject({
      details: { rejection: { by: "remote", reason: "words" } },
    });
    for (const code of [0x130, transportCodes.transportClosed, transportCodes.protocolViolation]) {
      expect(ended({ peer: application(code) })).toMatchObject({
        details: expect.not.objectContaining({ rejection: expect.anything() }),
      });
    }
  });
});

describe("ReceiveBuffer", () => {
  it("never overwrites a returned chunk", () => {
    const buffer = new ReceiveBuffer();
    const pieces: Uint8Array[] = [];
    for (let i = 0; i < 200; i += 1) {
      const length = i % 3 === 0 ? 10 : 3_000;
      const room = buffer.room();
      expect(room.length).toBeGreaterThanOrEqual(16 * 1024);
      room.fill(i, 0, length);
      pieces.push(buffer.take(length));
    }
    for (const [i, piece] of pieces.entries()) expect(piece.every((byte) => byte === i)).toBe(true);
  });
});

const owner: QuicStreamOwner = {
  sendBufferBytes: 100,
  markSendable: () => undefined,
  queueAbort: () => undefined,
  queuePause: () => undefined,
  receive: () => null,
  onFinished: () => undefined,
  removeIfDone: () => undefined,
  scheduleEvents: () => undefined,
  call: (callback) => callback(),
};

describe("an idle stream whose peer ignores the pause", () => {
  function start() {
    const scheduled: QuicStream[] = [];
    const scheduleEvents = (one: QuicStream) => void scheduled.push(one);
    const stream = QuicStream.createOutgoing({ ...owner, scheduleEvents }, "p", false);
    const table = new StreamTable(false, 10);
    table.enqueue(stream, false);
    table.addCredit(1, 0);
    table.openWaiting(() => undefined);
    const engine = { readableStreams: () => [stream.id], streamReceive: () => 1_000 };
    const receiver = new StreamReceiver(engine as never, table, { isOpen: true } as never);
    return { stream, receiver, scheduled };
  }

  it("buffers no more than the limit", () => {
    const { stream, receiver } = start();
    for (let round = 0; round < 3; round++) receiver.bufferIdleStreams(50_000);
    expect(stream.bufferedBytes).toBe(50_000);
  });

  it("tells a waiting reader of data that was buffered before it was announced", () => {
    const { stream, receiver, scheduled } = start();
    let calls = 0;
    stream.onReadable = () => void calls++;
    receiver.bufferIdleStreams(2_000);
    for (const one of scheduled) one.emitPendingEvents();
    expect(calls).toBe(1);
  });
});

describe("StreamTable", () => {
  const opened = (table: StreamTable) => {
    const ids: number[] = [];
    table.openWaiting((stream) => ids.push(stream.id));
    return ids;
  };

  it("assigns RFC 9000 IDs after the control streams, within the credit", () => {
    const client = new StreamTable(false, 10);
    const server = new StreamTable(true, 10);
    expect([client.controlOut, client.controlIn, server.controlOut, server.controlIn]).toEqual([
      2, 3, 3, 2,
    ]);
    for (const table of [client, server]) {
      for (const unidirectional of [false, false, false, true, true])
        table.enqueue(QuicStream.createOutgoing(owner, "p", unidirectional), unidirectional);
      expect(opened(table)).toEqual([]);
      table.addCredit(2, 1);
    }
    expect(opened(client)).toEqual([0, 4, 6]);
    expect(opened(server)).toEqual([1, 5, 7]);
    expect(client.all().length - client.size).toBe(2);
    expect(client.countBeyondCredit(false)).toBe(1);
    client.addCredit(1, 9);
    expect(opened(client)).toEqual([10]);
  });

  it("admits each of the peer's streams once, in any order, within the credit", () => {
    const table = new StreamTable(true, 4);
    expect(table.nextCredit()).toEqual({ bidirectional: 4, unidirectional: 4 });
    expect(table.nextCredit()).toBeNull();
    const admit = (id: number) => {
      const stream = QuicStream.createOutgoing(owner, "p", false);
      return table.isNew(id) && table.admit(id, stream) ? stream : null;
    };
    const third = admit(8);
    expect(third).not.toBeNull();
    expect([...table.skippedIncoming()]).toEqual([0, 4]);
    expect(admit(8)).toBeNull();
    expect(admit(16)).toBeNull();
    expect(table.nextIncoming(false)).toBe(12);
    const first = admit(0);
    if (first === null || third === null) throw new Error("not admitted");
    table.remove(third);
    table.remove(first);
    expect(admit(0)).toBeNull();
    expect(table.nextCredit()).toEqual({ bidirectional: 6, unidirectional: 4 });
    expect(admit(16)).not.toBeNull();
    expect(table.isNew(2)).toBe(false);
    expect(table.isNew(1)).toBe(false);
    expect(admit(18)).not.toBeNull();
    expect(admit(22)).toBeNull();
  });

  it("stores early aborts only for streams that can still arrive", () => {
    const table = new StreamTable(true, 4);
    table.nextCredit();
    table.recordEarlyAbort(4, { stop: 77 });
    table.recordEarlyAbort(4, { reset: 78 });
    table.recordEarlyAbort(18, { reset: 79 });
    for (const id of [4_000, 22, 1, 2]) table.recordEarlyAbort(id, { stop: 1 });
    expect(table.takeEarlyAbort(4)).toEqual({ stop: 77, reset: 78 });
    expect(table.takeEarlyAbort(18)).toEqual({ reset: 79 });
    for (const id of [4, 18, 4_000, 22, 1, 2]) expect(table.takeEarlyAbort(id)).toBeUndefined();
  });
});

describe("the control stream", () => {
  const flushed = (streams: number, taken: (bytes: number) => number) => {
    const engine = {
      streamSend: (_id: number, bytes: Uint8Array) => taken(bytes.length),
      streamCapacity: () => 0,
    };
    const problems: string[] = [];
    const table = new StreamTable(true, 10);
    const sender = new StreamSender(engine as unknown as RenewingEngine, table, 100, (problem) =>
      problems.push(problem),
    );
    sender.openControl();
    // Reusing the objects is enough, because only the messages remain after a flush.
    const own = Array.from({ length: 1_000 }, () => QuicStream.createOutgoing(owner, "p", false));
    for (let i = 0; i < streams; i += 1) {
      const stream = own[i % own.length] as QuicStream;
      stream.id = i * 4;
      sender.queueAbort(stream, "reset", transportCodes.streamRejected);
      if (i % own.length === 0) sender.flush();
    }
    sender.flush();
    return problems;
  };

  it("fails the connection if the peer stops reading it", () => {
    expect(flushed(20_000, () => 0)).toEqual([]);
    expect(flushed(150_000, () => 0)).toContain("the peer does not read the control stream");
    expect(flushed(150_000, (bytes) => bytes)).toEqual([]);
  });
});

describe("ClosedConnections", () => {
  it("resends the close with backoff, only to the peer, until the entry expires", () => {
    const past = new ClosedConnections(10_000);
    const closeDatagram = Uint8Array.of(1);
    past.add(5, { closeDatagram, remoteHost: "h", remotePort: 1 }, 0);
    expect(past.getResponse(5, "other", 1, 1)).toBeNull();
    const resent = Array.from({ length: 16 }, () => past.getResponse(5, "h", 1, 1) !== null);
    expect(resent.flatMap((isResent, i) => (isResent ? [i + 1] : []))).toEqual([1, 2, 4, 8, 16]);
    expect(past.getResponse(5, "h", 1, 60_000)).toBeNull();
    expect(past.has(5)).toBe(false);
  });

  it("bounds the number of entries", () => {
    const past = new ClosedConnections(10_000);
    for (let key = 0; key < 1_000; key += 1)
      past.add(key, { closeDatagram: null, remoteHost: "h", remotePort: 1 }, 0);
    const kept = Array.from({ length: 1_000 }, (_, key) => past.has(key)).filter(Boolean);
    expect(kept.length).toBeLessThanOrEqual(256);
    expect(past.has(999)).toBe(true);
  });
});
