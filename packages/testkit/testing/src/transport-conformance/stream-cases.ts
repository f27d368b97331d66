import assert from "node:assert/strict";
import type { Stream } from "@octopii/interfaces";
import { type CaseTable, watchStreams, withCode } from "./harness.ts";
import { maxBufferedBytes } from "./options.ts";
import { assertSameBytes, pattern, StreamProbe } from "./stream-probe.ts";

/** Cases for single streams. */
export const streamCases: CaseTable = {
  async "delivers bytes completely and in order"(harness) {
    const { opener, acceptor } = await harness.open(await harness.pair());
    const bytes = pattern(300_000);
    for (
      let position = 0, piece = 1;
      position < bytes.length;
      position += piece, piece = (piece * 7 + 3) % 9_001
    ) {
      piece = Math.max(1, piece);
      await harness.withTimeout(
        opener.send(bytes.slice(position, position + piece), piece),
        "buffer space",
      );
    }
    await harness.end(opener, acceptor);
    assertSameBytes(acceptor.bytes(), bytes, "received");
  },

  async "delivers the protocol name and rejects invalid names"(harness) {
    const pair = await harness.pair();
    for (const protocol of ["a", "octopii/raft/1", "~".repeat(64), "with a space"]) {
      const opener = new StreamProbe(pair.client.openStream(protocol));
      assert.equal(opener.stream.protocol, protocol);
      assert.equal(
        (await harness.withTimeout(pair.serverStreams.next(), "onStream")).stream.protocol,
        protocol,
      );
    }
    for (const protocol of ["", "x".repeat(65), "tab\t", "ümlaut"]) {
      assert.throws(
        () => pair.client.openStream(protocol),
        `the protocol ${JSON.stringify(protocol)} must be rejected`,
      );
    }
  },

  async "keeps one direction open after the other ends"(harness) {
    const { opener, acceptor } = await harness.open(await harness.pair());
    opener.writeText("request");
    opener.stream.end();
    await harness.end(opener, acceptor);
    assert.equal(acceptor.text(), "request");
    assert.equal(acceptor.stream.ended, true);
    assert.equal(opener.stream.ended, false);
    await harness.sleep();
    assert.equal(acceptor.closes + opener.closes, 0, "one direction is still open");
    acceptor.writeText("response");
    await harness.end(acceptor, opener);
    assert.equal(opener.text(), "response");
    await harness.expectClose(opener, null);
    await harness.expectClose(acceptor, null);
  },

  async "allows only the opener to write to a unidirectional stream"(harness) {
    const { opener, acceptor } = await harness.open(await harness.pair(), { unidirectional: true });
    assert.throws(
      () => acceptor.stream.write(new Uint8Array(1)),
      "the acceptor of a unidirectional stream cannot write",
    );
    assert.equal(opener.stream.read(), null);
    opener.writeText("one way");
    opener.stream.end();
    await harness.expectClose(opener, null);
    await harness.expectClose(acceptor, null);
    assert.equal(acceptor.text(), "one way");
  },

  async "lets both ends open streams"(harness) {
    const pair = await harness.pair();
    const fromServer = new StreamProbe(pair.server.openStream("from-server"));
    const fromClient = new StreamProbe(pair.client.openStream("from-client"));
    fromServer.writeText("s");
    fromClient.writeText("c");
    fromServer.stream.end();
    fromClient.stream.end();
    const atClient = await harness.withTimeout(pair.clientStreams.next(), "onStream at the client");
    const atServer = await harness.withTimeout(pair.serverStreams.next(), "onStream at the server");
    atClient.startReading();
    atServer.startReading();
    await harness.withTimeout(
      Promise.all([atClient.finished, atServer.finished]),
      "the end of both directions",
    );
    assert.deepEqual([atClient.stream.protocol, atClient.text()], ["from-server", "s"]);
    assert.deepEqual([atServer.stream.protocol, atServer.text()], ["from-client", "c"]);
  },

  async "ends a stream that carried no data"(harness) {
    const { opener, acceptor } = await harness.open(await harness.pair());
    await harness.end(opener, acceptor);
    assert.equal(acceptor.stream.ended, true);
    assert.equal(acceptor.receivedBytes, 0);
  },

  async "announces a stream before its first byte"(harness) {
    const pair = await harness.pair();
    const opener = new StreamProbe(pair.client.openStream("silent"));
    const { stream } = await harness.withTimeout(
      pair.serverStreams.next(),
      "onStream before any byte",
    );
    assert.equal(stream.read(), null);
    assert.equal(stream.ended, false);
    assert.equal(opener.closes, 0);
  },

  async "delivers a reset and its code to the reader"(harness) {
    const { opener, acceptor } = await harness.open(await harness.pair(), { unidirectional: true });
    opener.writeText("never mind");
    opener.stream.reset(77);
    assert.throws(
      () => opener.stream.write(new Uint8Array(1)),
      withCode("OCTOPII_TRANSPORT_CLOSED"),
    );
    opener.stream.end();
    opener.stream.reset(78);
    await harness.expectClose(acceptor, { by: "reset", code: 77 });
    await harness.expectClose(opener, { by: "local", code: 77 });
    assert.deepEqual(
      [acceptor.stream.ended, acceptor.stream.resetCode],
      [false, 77],
      "a reset must set resetCode and leave ended false",
    );
    assert.equal(opener.stream.resetCode, null, "resetCode must stay null after a local reset");
  },

  async "delivers a reset while the other direction is open"(harness) {
    const { opener, acceptor } = await harness.open(await harness.pair());
    opener.writeText("partial request");
    opener.stream.reset(77);
    assert.equal(
      await harness.withTimeout(
        acceptor.resetByPeer,
        "onReadable at a reader that has not ended its own direction",
      ),
      77,
    );
    assert.deepEqual(
      [acceptor.stream.read(), acceptor.stream.ended, acceptor.closes],
      [null, false, 0],
    );
    acceptor.writeText("response after reset");
    await harness.end(acceptor, opener);
    assert.deepEqual([opener.text(), opener.stream.resetCode], ["response after reset", null]);
    await harness.expectClose(acceptor, { by: "reset", code: 77 });
    await harness.expectClose(opener, { by: "local", code: 77 });
  },

  async "delivers a reset to a reader with unread data"(harness) {
    const { opener, acceptor } = await harness.open(await harness.pair(), { acceptorReads: false });
    opener.writeText("left unread");
    await harness.sleep();
    opener.stream.reset(77);
    assert.equal(
      await harness.withTimeout(acceptor.resetByPeer, "onReadable at a reader with unread data"),
      77,
    );
    acceptor.stream.end();
    await harness.withTimeout(acceptor.closed, "onClose at the acceptor");
  },

  async "delivers a stop and its code to the writer"(harness) {
    const { opener, acceptor } = await harness.open(await harness.pair(), { unidirectional: true });
    opener.writeText("go on");
    acceptor.stream.stop(99);
    acceptor.stream.stop(98);
    await harness.expectClose(opener, { by: "stopped", code: 99 });
    await harness.expectClose(acceptor, { by: "local", code: 99 });
    assert.equal(acceptor.stream.read(), null);
  },

  async "reports the stop code of each direction when write throws"(harness) {
    const { opener, acceptor } = await harness.open(await harness.pair());
    // Each direction must report its own stop code.
    acceptor.stream.stop(4);
    opener.stream.stop(9);
    await harness.sleep();
    const getWriteError = (stream: Stream): unknown => {
      try {
        stream.write(new Uint8Array(1));
      } catch (error) {
        return (error as { readonly details?: { readonly error?: unknown } }).details?.error;
      }
      return assert.fail("write() did not throw after the peer stopped the stream");
    };
    assert.deepEqual(getWriteError(opener.stream), { by: "stopped", code: 4 });
    assert.deepEqual(getWriteError(acceptor.stream), { by: "stopped", code: 9 });
  },

  async "closes a stream at both ends after reset and stop"(harness) {
    const { opener, acceptor } = await harness.open(await harness.pair());
    opener.writeText("a call");
    opener.stream.reset(5);
    opener.stream.stop(5);
    await harness.expectClose(opener, { by: "local", code: 5 });
    const { error } = await harness.withTimeout(acceptor.closed, "onClose at the peer");
    assert.ok(
      error !== null && (error.by === "reset" || error.by === "stopped") && error.code === 5,
      JSON.stringify(error),
    );
  },

  async "closes a blocked unidirectional stream when it is stopped"(harness) {
    const { opener, acceptor } = await harness.open(await harness.pair(), {
      unidirectional: true,
      acceptorReads: false,
    });
    const piece = new Uint8Array(64 * 1024);
    let taken = 0;
    while (opener.stream.write(piece)) {
      taken += piece.length;
      assert.ok(taken <= maxBufferedBytes, "write() never returned false");
    }
    acceptor.stream.stop(3);
    await harness.expectClose(opener, { by: "stopped", code: 3 });
  },

  async "throws on write after end"(harness) {
    const { opener } = await harness.open(await harness.pair());
    opener.stream.end();
    assert.throws(
      () => opener.stream.write(new Uint8Array(1)),
      withCode("OCTOPII_TRANSPORT_CLOSED"),
    );
  },

  async "throws on a write that is not a Uint8Array and sends nothing"(harness) {
    const { opener, acceptor } = await harness.open(await harness.pair());
    for (const value of [
      "text",
      5,
      null,
      undefined,
      [1, 2],
      { length: 3 },
      new ArrayBuffer(2),
      new Uint16Array(2),
    ]) {
      assert.throws(() => opener.stream.write(value as Uint8Array), TypeError);
    }
    opener.writeText("bytes");
    await harness.end(opener, acceptor);
    assert.equal(acceptor.text(), "bytes");
  },

  async "throws on invalid reset, stop and close codes"(harness) {
    const pair = await harness.pair();
    const { opener } = await harness.open(pair);
    for (const code of [-1, 1.5, 2 ** 32, Number.NaN]) {
      assert.throws(() => opener.stream.reset(code));
      assert.throws(() => opener.stream.stop(code));
      assert.throws(() => pair.client.close(code, "bad code"));
    }
    assert.equal(opener.closes, 0);
  },

  async "rejects streams while onStream is null"(harness) {
    const pair = await harness.pair();
    pair.server.onStream = null;
    const opener = new StreamProbe(pair.client.openStream("unwanted"));
    opener.writeText("hello?");
    await harness.withTimeout(opener.resetByPeer, "onReadable at the opener of a rejected stream");
    // The rejection resets and stops the stream, but the stop may not have arrived yet. Reset the
    // local side so that the stream closes.
    opener.stream.reset(1);
    const { error } = await harness.withTimeout(opener.closed, "onClose at the opener");
    assert.ok(error !== null, "a rejected stream must close with an error");
    assert.equal(pair.serverStreams.size, 0);
    watchStreams(pair.server, pair.serverStreams);
    await harness.open(pair);
  },

  async "closes every stream exactly once when the connection closes"(harness) {
    const pair = await harness.pair();
    const streams = [
      await harness.open(pair),
      await harness.open(pair),
      await harness.open(pair, { unidirectional: true }),
    ];
    pair.client.close(42, "all of them");
    for (const { opener, acceptor } of streams) {
      for (const end of [opener, acceptor])
        await harness.expectClose(end, { by: "connection", code: 42 });
      assert.throws(
        () => opener.stream.write(new Uint8Array(1)),
        withCode("OCTOPII_TRANSPORT_CLOSED"),
      );
      opener.stream.end();
      opener.stream.reset(1);
      opener.stream.stop(1);
    }
    await harness.expectFinalClose(streams.flatMap(({ opener, acceptor }) => [opener, acceptor]));
  },
};
