import assert from "node:assert/strict";
import type { Stream } from "@octopii/interfaces";
import { type CaseTable, type Harness, type Pair, withCode } from "./harness.ts";
import { assertSameBytes, pattern, StreamProbe } from "./stream-probe.ts";

/** `openStream()` must throw before more than this many streams are open. */
const maxOpenStreams = 20_000;

const piece = 16 * 1024;

/** Ways to finish a stream. Each must return the stream's credit. */
const endings: readonly ((opener: Stream, index: number) => void)[] = [
  (opener) => opener.end(),
  (opener) => {
    opener.write(new Uint8Array(100));
    opener.end();
  },
  (opener, index) => {
    opener.write(new Uint8Array(100));
    opener.reset(index);
    opener.stop(index);
  },
];

/** Accepts and drains every stream at the server, and resets or stops some of them. */
function drainAllStreams(pair: Pair): void {
  let count = 0;
  pair.server.onStream = (stream) => {
    count += 1;
    if (count % 7 === 0) stream.reset(2);
    if (count % 5 === 0) {
      stream.stop(1);
      stream.end();
    }
    const take = (): void => {
      while (stream.read() !== null);
      if (stream.ended || stream.resetCode !== null) stream.end();
    };
    stream.onReadable = take;
    take();
  };
}

/**
 * Sends `connectionBytes` over many streams, to exceed every window. `reader` handles each accepted
 * stream.
 */
async function sendBeyondWindows(
  harness: Harness,
  pair: Pair,
  title: string,
  reader: (stream: StreamProbe) => void,
): Promise<void> {
  const bytes = 8 * piece;
  for (let sent = 0; sent < harness.config.connectionBytes; sent += bytes) {
    const opener = new StreamProbe(pair.client.openStream("beyond", { unidirectional: true }));
    const acceptor = await harness.withTimeout(
      pair.serverStreams.next(),
      `onStream after ${sent} bytes that were ${title}`,
    );
    const sending = opener.send(new Uint8Array(bytes), piece).catch(() => undefined);
    reader(acceptor);
    await harness.withTimeout(sending, `buffer space after ${sent} bytes that were ${title}`);
    if (opener.closes === 0) opener.stream.end();
    await harness.withTimeout(
      acceptor.closed,
      `the end of a stream after ${sent} bytes that were ${title}`,
    );
  }
}

/** Cases for flow control credit, and for the limit on streams waiting for credit. */
export const creditCases: CaseTable = {
  async "replenishes stream credit indefinitely"(harness) {
    const pair = await harness.pair();
    drainAllStreams(pair);
    const batchSize = 250;
    for (const unidirectional of [false, true]) {
      for (let opened = 0; opened < harness.config.streamTotal; opened += batchSize) {
        const probes = Array.from({ length: batchSize }, (_, index) => {
          const stream = pair.client.openStream("one-of-many", { unidirectional });
          const probe = new StreamProbe(stream);
          endings[index % endings.length]?.(stream, index);
          return probe;
        });
        const what = `streams ${opened} to ${opened + batchSize} to close (do closed streams return their credit?)`;
        await harness.withTimeout(Promise.all(probes.map(({ closed }) => closed)), what);
      }
    }
  },

  async "replenishes the connection window indefinitely"(harness) {
    await sendBeyondWindows(harness, await harness.pair(), "read", (acceptor) =>
      acceptor.startReading(),
    );
  },

  async "does not let unread streams block others after much traffic"(harness) {
    const pair = await harness.pair();
    await sendBeyondWindows(harness, pair, "read", (acceptor) => acceptor.startReading());
    const bytes = pattern(8 * piece);
    const unread = [];
    for (let count = 0; count < 6; count += 1) {
      const { opener, acceptor } = await harness.open(pair, { acceptorReads: false });
      opener.stream.write(bytes);
      unread.push({ opener, acceptor });
      await harness.sleep();
    }
    const free = await harness.open(pair);
    free.opener.stream.write(bytes);
    await harness.end(free.opener, free.acceptor);
    for (const { opener, acceptor } of unread) {
      acceptor.startReading();
      await harness.end(opener, acceptor);
      assertSameBytes(acceptor.bytes(), bytes, "received after a pause");
    }
  },

  async "returns the credit of unread bytes when a stream is aborted"(harness) {
    const pair = await harness.pair();
    await sendBeyondWindows(harness, pair, "discarded in flight", (acceptor) =>
      acceptor.stream.stop(1),
    );
    const room = 4 * piece;
    for (let sent = 0; sent < harness.config.connectionBytes; sent += room) {
      const opener = new StreamProbe(pair.client.openStream("left", { unidirectional: true }));
      const acceptor = await harness.withTimeout(
        pair.serverStreams.next(),
        `onStream after ${sent} unread bytes`,
      );
      const readable = new Promise<void>((resolve) => {
        acceptor.stream.onReadable = resolve;
      });
      opener.stream.write(new Uint8Array(room));
      await harness.withTimeout(readable, `data after ${sent} unread bytes`);
      // Abort from alternating sides while the stream has unread data.
      if ((sent / room) % 2 === 0) acceptor.stream.stop(1);
      else opener.stream.reset(1);
      await harness.withTimeout(
        Promise.all([opener.closed, acceptor.closed]),
        "an aborted stream to close",
      );
    }
  },

  async "throws when too many streams wait for credit"(harness) {
    const pair = await harness.pair();
    const probes: StreamProbe[] = [];
    assert.throws(
      () => {
        while (probes.length <= maxOpenStreams)
          probes.push(new StreamProbe(pair.client.openStream("waits")));
      },
      withCode("OCTOPII_TRANSPORT_LIMIT_EXCEEDED"),
      `opened ${maxOpenStreams} streams without an error, although the peer closes none`,
    );
    assert.ok(
      probes.length >= harness.config.streamCount,
      `only ${probes.length} streams may be open at once`,
    );
    for (const { stream } of probes) {
      stream.reset(1);
      stream.stop(1);
    }
    await harness.withTimeout(
      Promise.all(probes.map(({ closed }) => closed)),
      "all streams to close",
    );
    await harness.sleep();
    new StreamProbe(pair.client.openStream("has room again")).stream.end();
  },
};
