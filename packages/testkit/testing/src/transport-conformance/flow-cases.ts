import assert from "node:assert/strict";
import { type CaseTable, type Harness, type Pair, type StreamPair, withCode } from "./harness.ts";
import { maxBufferedBytes } from "./options.ts";
import { assertSameBytes, pattern, StreamProbe } from "./stream-probe.ts";

/** `write()` must throw before it accepts this much from a writer that ignores back-pressure. */
const maxOverrunBytes = 64 * 1024 * 1024;

const chunkBytes = 64 * 1024;

/** Writes until `write()` returns false, and returns the number of bytes written. */
function fill(probe: StreamProbe): number {
  const piece = new Uint8Array(chunkBytes).fill(1);
  for (let taken = chunkBytes; ; taken += chunkBytes) {
    assert.ok(
      taken <= maxBufferedBytes,
      `write() never returned false in ${taken} bytes, although the peer is not reading`,
    );
    if (!probe.stream.write(piece)) return taken;
  }
}

/** Writes until `onDrain` stops firing, which means that all buffers and windows are full. */
async function saturate(harness: Harness, probe: StreamProbe): Promise<number> {
  let total = 0;
  for (;;) {
    total += fill(probe);
    assert.ok(
      total <= maxBufferedBytes,
      `the stream accepted ${total} bytes, although the peer is not reading`,
    );
    const drains = probe.drains;
    await harness.sleep();
    if (probe.drains === drains) return total;
  }
}

/** Makes the server echo every stream. */
function echo(pair: Pair): void {
  pair.server.onStream = (stream) => {
    stream.onReadable = () => {
      for (let chunk = stream.read(); chunk !== null; chunk = stream.read()) stream.write(chunk);
      if (stream.ended) stream.end();
    };
  };
}

/** Cases for back-pressure, large and tiny writes, and many streams. */
export const flowCases: CaseTable = {
  async "applies back-pressure to the opener of a stream"(harness) {
    const { opener, acceptor } = await harness.open(await harness.pair(), { acceptorReads: false });
    const total = await saturate(harness, opener);
    assert.equal(acceptor.receivedBytes, 0);
    acceptor.startReading();
    await harness.end(opener, acceptor);
    assert.equal(
      acceptor.receivedBytes,
      total,
      "all written bytes must arrive, including those of a write() that returned false",
    );
  },

  async "applies back-pressure to the acceptor of a stream"(harness) {
    const pair = await harness.pair();
    const opener = new StreamProbe(pair.client.openStream("conformance/1"), false);
    const acceptor = await harness.withTimeout(pair.serverStreams.next(), "onStream");
    const total = await saturate(harness, acceptor);
    opener.startReading();
    await harness.end(acceptor, opener);
    assert.equal(opener.receivedBytes, total);
  },

  /** The other direction stays open, so only `onDrain` can notify the writer. */
  async "calls onDrain when a blocked bidirectional stream is stopped"(harness) {
    const { opener, acceptor } = await harness.open(await harness.pair(), { acceptorReads: false });
    await saturate(harness, opener);
    const piece = new Uint8Array(chunkBytes);
    const stopped = new Promise<void>((resolve) => {
      // Discarded bytes may free buffer space before the stop arrives, so write until it throws.
      opener.stream.onDrain = () => {
        try {
          while (opener.stream.write(piece));
        } catch {
          resolve();
        }
      };
    });
    acceptor.stream.stop(3);
    await harness.withTimeout(stopped, "onDrain at a blocked writer after a stop");
    assert.equal(opener.closes, 0);
  },

  async "calls onDrain once each time write returns false"(harness) {
    const { opener, acceptor } = await harness.open(await harness.pair(), { acceptorReads: false });
    const before = opener.drains;
    assert.equal(before, 0, "onDrain was called before write() returned false");
    await saturate(harness, opener);
    const drained = opener.drains;
    acceptor.startReading();
    await harness.end(opener, acceptor);
    await harness.sleep();
    assert.ok(
      opener.drains - drained <= 1,
      `onDrain was called ${opener.drains - drained} times after write() returned false once`,
    );
  },

  async "throws when a writer keeps ignoring back-pressure"(harness) {
    const { opener } = await harness.open(await harness.pair(), { acceptorReads: false });
    const piece = new Uint8Array(chunkBytes);
    assert.throws(
      () => {
        for (let written = 0; written <= maxOverrunBytes; written += chunkBytes)
          opener.stream.write(piece);
      },
      withCode("OCTOPII_TRANSPORT_LIMIT_EXCEEDED"),
      `write() accepted more than ${maxOverrunBytes} bytes from a writer that ignored back-pressure`,
    );
  },

  async "transfers large data in both directions concurrently"(harness) {
    const { opener, acceptor } = await harness.open(await harness.pair());
    const there = pattern(harness.config.largeBytes / 2, 1);
    const back = pattern(harness.config.largeBytes / 2, 2);
    await harness.withTimeout(
      Promise.all([opener.send(there), acceptor.send(back)]),
      "both transfers",
    );
    opener.stream.end();
    acceptor.stream.end();
    await harness.withTimeout(
      Promise.all([opener.finished, acceptor.finished]),
      "the end of both directions",
    );
    assertSameBytes(acceptor.bytes(), there, "client to server");
    assertSameBytes(opener.bytes(), back, "server to client");
  },

  async "delivers one large write"(harness) {
    const { opener, acceptor } = await harness.open(await harness.pair());
    const bytes = pattern(harness.config.largeBytes);
    opener.stream.write(bytes.slice());
    await harness.end(opener, acceptor);
    assertSameBytes(acceptor.bytes(), bytes, "received");
  },

  async "delivers many one-byte writes"(harness) {
    const { opener, acceptor } = await harness.open(await harness.pair());
    const bytes = pattern(5_000);
    await harness.withTimeout(opener.send(bytes, 1), "buffer space");
    await harness.end(opener, acceptor);
    assertSameBytes(acceptor.bytes(), bytes, "received");
  },

  async "does not let an unread stream block other streams"(harness) {
    const pair = await harness.pair();
    const stuck = await harness.open(pair, { acceptorReads: false });
    await saturate(harness, stuck.opener);
    const free = await harness.open(pair);
    free.opener.writeText("overtakes");
    free.opener.stream.end();
    await harness.withTimeout(
      free.acceptor.finished,
      "the end of a stream while another is blocked",
    );
    assert.equal(free.acceptor.text(), "overtakes");
  },

  async "handles many concurrent streams"(harness) {
    const pair = await harness.pair();
    echo(pair);
    const probes = Array.from({ length: harness.config.streamCount }, (_, index) => {
      const probe = new StreamProbe(pair.client.openStream(`echo/${index}`));
      probe.writeText(`stream ${index}`);
      return probe;
    });
    for (const probe of probes) probe.stream.end();
    await harness.withTimeout(Promise.all(probes.map((probe) => probe.closed)), "all streams");
    for (const [index, probe] of probes.entries()) assert.equal(probe.text(), `stream ${index}`);
    await harness.sleep();
    assert.equal(pair.client.stats().openStreams, 0);
  },

  async "handles many sequential streams"(harness) {
    const pair = await harness.pair();
    echo(pair);
    for (let index = 0; index < 300; index += 1) {
      const probe = new StreamProbe(pair.client.openStream("echo"));
      probe.writeText(`turn ${index}`);
      probe.stream.end();
      await harness.withTimeout(probe.closed, `stream ${index}`);
      assert.equal(probe.text(), `turn ${index}`);
    }
  },

  async "closes all streams when the connection closes during a transfer"(harness) {
    const pair = await harness.pair();
    const streams: StreamPair[] = [await harness.open(pair), await harness.open(pair)];
    const bytes = pattern(harness.config.largeBytes);
    const transfers = streams.map(({ opener }) => opener.send(bytes).catch(() => undefined));
    await harness.sleep(2);
    pair.server.close(13, "in the middle");
    for (const { opener, acceptor } of streams) {
      await harness.expectClose(acceptor, { by: "connection", code: 13 });
      await harness.expectClose(opener, { by: "connection", code: 13 });
    }
    assert.equal(
      (await harness.withTimeout(pair.client.closed, "closed at the peer")).reason,
      "in the middle",
    );
    await harness.withTimeout(Promise.all(transfers), "the end of all transfers");
  },
};
