import assert from "node:assert/strict";
import type { Connection } from "@octopii/interfaces";
import { type CaseTable, Inbox, type Pair, unanswered, watchStreams, withCode } from "./harness.ts";
import { StreamProbe } from "./stream-probe.ts";

/** Cases for connections and listeners. */
export const connectionCases: CaseTable = {
  async "reports the peer's identity at both ends"(harness) {
    const { client, server } = await harness.pair();
    for (const [{ peer }, expected] of [
      [client, harness.fixture.serverIdentity],
      [server, harness.fixture.clientIdentity],
    ] as const) {
      // Serial numbers are random, so a fixture may omit them here. Other cases require them.
      const { serialNumber } = peer;
      assert.deepEqual({ ...peer }, { ...(serialNumber && { serialNumber }), ...expected });
    }
    assert.notEqual(client.remoteAddress, "");
    assert.notEqual(server.remoteAddress, "");
  },

  async "reports the actual port of a listener on port 0"(harness) {
    const listener = await harness.listen();
    assert.match(listener.address, /:[1-9]\d*$/);
  },

  async "delivers the close code and reason to the peer"(harness) {
    const { client, server } = await harness.pair();
    client.close(4_000_000_000, "test reason");
    await harness.expectClosed(client, "local", 4_000_000_000, "test reason");
    await harness.expectClosed(server, "remote", 4_000_000_000, "test reason");
  },

  async "lets the server close a connection"(harness) {
    const { client, server } = await harness.pair();
    server.close(0, "");
    await harness.expectClosed(server, "local", 0, "");
    await harness.expectClosed(client, "remote", 0, "");
  },

  async "ignores a second close and opens no stream after closing"(harness) {
    const { client } = await harness.pair();
    client.close(1, "first");
    client.close(2, "second");
    assert.equal((await harness.withTimeout(client.closed, "closed")).code, 1);
    client.close(3, "third");
    assert.throws(() => client.openStream("conformance/1"), withCode("OCTOPII_TRANSPORT_CLOSED"));
  },

  async "fails to connect to an unreachable address within timeoutMs"(harness) {
    const { connectTimeoutMs } = harness.config;
    const attempt = harness.connectToUnreachable({
      timeoutMs: connectTimeoutMs,
    });
    const outcome = attempt.then(
      () => "connected to an unreachable address",
      (error: unknown) => (error instanceof Error ? "rejected" : `rejected with ${String(error)}`),
    );
    // This timer shares the transport's event loop, so a busy machine delays both equally.
    const tooLate = harness
      .sleep(connectTimeoutMs * 4)
      .then(() => `still pending after four times the timeoutMs of ${connectTimeoutMs}`);
    assert.equal(await Promise.race([outcome, tooLate]), "rejected");
    await assert.rejects(attempt, unanswered);
  },

  async "accepts a timeoutMs beyond the 32-bit timer range"(harness) {
    const listener = await harness.listen();
    for (const timeoutMs of [2 ** 31, Number.MAX_SAFE_INTEGER]) {
      await harness.withTimeout(
        harness.fixture.client.connect(listener.address, { timeoutMs }),
        `connect with a timeoutMs of ${timeoutMs}`,
      );
    }
  },

  async "rejects an aborted connect with the signal's reason"(harness) {
    const controller = new AbortController();
    const attempt = harness.connectToUnreachable({
      signal: controller.signal,
    });
    const outcome = assert.rejects(
      harness.withTimeout(attempt, "the rejection"),
      (error: unknown) => error === controller.signal.reason,
    );
    await harness.sleep(5);
    controller.abort(new Error("aborted by the test"));
    await outcome;
  },

  async "does not connect if the signal is already aborted"(harness) {
    const listener = await harness.listen();
    const signal = AbortSignal.abort(new Error("aborted in advance"));
    await assert.rejects(
      harness.fixture.client.connect(listener.address, { signal }),
      (error: unknown) => error === signal.reason,
    );
    await harness.sleep();
    assert.equal(
      harness.accepted.size,
      0,
      "the server accepted a connection that was aborted in advance",
    );
  },

  async "ignores an abort after connecting"(harness) {
    const listener = await harness.listen();
    const controller = new AbortController();
    const client = await harness.withTimeout(
      harness.fixture.client.connect(listener.address, { signal: controller.signal }),
      "connect",
    );
    controller.abort(new Error("too late"));
    await harness.sleep();
    assert.equal(
      client.openStream("conformance/1").ended,
      false,
      "an abort after connect() resolved must not close the connection",
    );
  },

  async "rejects an address in use with EADDRINUSE as the cause"(harness) {
    const listener = await harness.listen();
    const again = harness.fixture.server.listen({
      address: listener.address,
      onConnection: harness.accepted.put,
    });
    await assert.rejects(harness.withTimeout(again, "the rejection"), (error: unknown) => {
      const cause = error instanceof Error ? error.cause : undefined;
      return cause instanceof Error && "code" in cause && cause.code === "EADDRINUSE";
    });
    await assert.rejects(again, withCode("OCTOPII_TRANSPORT_ADDRESS_IN_USE"));
  },

  async "keeps existing connections but accepts no more after a listener closes"(harness) {
    const listener = await harness.listen();
    const pair = await harness.pairAt(listener.address);
    await harness.withTimeout(listener.close(), "close() of the listener");
    await harness.withTimeout(listener.close(), "the second close() of the listener");
    const { opener, acceptor } = await harness.open(pair);
    opener.writeText("still here");
    await harness.end(opener, acceptor);
    assert.equal(acceptor.text(), "still here");
    await assert.rejects(
      harness.fixture.client.connect(listener.address, {
        timeoutMs: harness.config.connectTimeoutMs,
      }),
    );
  },

  async "keeps a new listener open when the old one at its address closes again"(harness) {
    const old = await harness.listen();
    const { server } = harness.fixture;
    // A connection that outlives its listener may hold a socket that the next listener also needs.
    await harness.pairAt(old.address);
    await harness.withTimeout(old.close(), "close() of the old listener");
    const next = await harness.withTimeout(
      server.listen({ address: old.address, onConnection: harness.accepted.put }),
      "listen at the same address",
    );
    await harness.withTimeout(old.close(), "the second close() of the old listener");
    await harness.pairAt(next.address);
  },

  async "closes all connections when the transport closes"(harness) {
    const listener = await harness.listen();
    const { client, server } = await harness.pairAt(listener.address);
    const first = harness.fixture.server.close();
    assert.equal(
      harness.fixture.server.close(),
      first,
      "close() must return the same promise each time",
    );
    await harness.withTimeout(first, "close() of the transport");
    assert.equal(
      (await harness.withTimeout(server.closed, "closed at the closing end")).by,
      "local",
    );
    assert.equal((await harness.withTimeout(client.closed, "closed at the peer")).by, "remote");
    await assert.rejects(
      harness.fixture.server.connect(listener.address),
      withCode("OCTOPII_TRANSPORT_CLOSED"),
    );
    await assert.rejects(
      harness.fixture.server.listen({
        address: harness.fixture.listenAddress,
        onConnection: harness.accepted.put,
      }),
      withCode("OCTOPII_TRANSPORT_CLOSED"),
    );
  },

  async "rejects a malformed address"(harness) {
    const { client, server } = harness.fixture;
    const address = "not an address";
    const invalid = withCode("OCTOPII_TRANSPORT_INVALID_CONFIGURATION");
    await assert.rejects(client.connect(address), invalid);
    await assert.rejects(server.listen({ address, onConnection: harness.accepted.put }), invalid);
  },

  async "rejects pending connects when the transport closes"(harness) {
    const attempt = harness.connectToUnreachable();
    const outcome = assert.rejects(
      harness.withTimeout(attempt, "the rejection"),
      // The network may refuse the attempt before the transport closes.
      withCode("OCTOPII_TRANSPORT_CLOSED", "OCTOPII_TRANSPORT_CONNECT_REFUSED"),
    );
    await harness.sleep(5);
    await harness.withTimeout(harness.fixture.client.close(), "close() of the transport");
    await outcome;
  },

  async "keeps connections independent"(harness) {
    const listener = await harness.listen();
    const pairs: Pair[] = [];
    for (let count = 0; count < 8; count += 1) pairs.push(await harness.pairAt(listener.address));
    const [closed, ...others] = pairs as [Pair, ...Pair[]];
    closed.client.close(7, "one of many");
    assert.equal((await harness.withTimeout(closed.server.closed, "closed at the server")).code, 7);
    for (const [index, pair] of others.entries()) {
      const { opener, acceptor } = await harness.open(pair);
      opener.writeText(`connection ${index}`);
      await harness.end(opener, acceptor);
      assert.equal(acceptor.text(), `connection ${index}`);
    }
  },

  /**
   * The dialer writes as soon as it connects, so its data may arrive together with the end of the
   * handshake.
   */
  async "delivers a stream opened immediately after connect"(harness) {
    const { client } = harness.fixture;
    const streams = new Inbox<StreamProbe>();
    const onConnection = (connection: Connection): void => watchStreams(connection, streams);
    const listener = await harness.listen(onConnection);
    const opened = client.connect(listener.address).then((connection) => {
      const opener = new StreamProbe(connection.openStream("at-once"));
      opener.writeText("first message");
      opener.stream.end();
      return opener;
    });
    const opener = await harness.withTimeout(opened, "connect");
    const acceptor = await harness.withTimeout(
      streams.next(),
      "the onStream handler set in onConnection",
    );
    acceptor.startReading();
    await harness.withTimeout(acceptor.finished, "the first message");
    assert.equal(acceptor.text(), "first message");
    assert.equal(opener.closes, 0, "the other direction is still open");
  },

  /**
   * The listener opens a stream in `onConnection`. The dialer must see it without further traffic.
   */
  async "delivers a stream opened in onConnection"(harness) {
    const { client } = harness.fixture;
    const onConnection = (connection: Connection): void =>
      new StreamProbe(connection.openStream("server-first")).writeText("welcome");
    const listener = await harness.listen(onConnection);
    // Repeat, because the stream only sometimes arrives together with the end of the handshake.
    for (let round = 0; round < 16; round += 1) {
      const connection = await harness.withTimeout(client.connect(listener.address), "connect");
      const streams = new Inbox<StreamProbe>();
      watchStreams(connection, streams);
      // Long enough to deliver a stream, but too short for a retry timer to hide a missed one.
      await harness.withTimeout(
        streams.next(),
        "the stream opened in onConnection",
        harness.config.waitMs / 5,
      );
      connection.close(0, "");
    }
  },

  /** `connect()` must resolve regardless of how soon the listener closes the connection. */
  async "resolves connect and reports the reason if onConnection closes immediately"(harness) {
    const { client } = harness.fixture;
    const onConnection = (connection: Connection): void => connection.close(7, "not now");
    const listener = await harness.listen(onConnection);
    for (let round = 0; round < 16; round += 1) {
      const connection = await harness.withTimeout(client.connect(listener.address), "connect");
      await harness.expectClosed(connection, "remote", 7, "not now");
    }
  },

  async "counts bytes and streams in stats"(harness) {
    const pair = await harness.pair();
    const { opener, acceptor } = await harness.open(pair);
    opener.writeText("0123456789");
    await harness.end(opener, acceptor);
    assert.ok(pair.client.stats().bytesSent >= 10);
    assert.ok(pair.server.stats().bytesReceived >= 10);
    assert.equal(pair.server.stats().openStreams, 1);
    const { roundTripMs } = pair.client.stats();
    assert.ok(roundTripMs === null || roundTripMs >= 0);
  },
};
