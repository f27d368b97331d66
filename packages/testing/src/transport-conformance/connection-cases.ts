import assert from "node:assert/strict";
import type { Connection } from "@octopii/interfaces";
import type { CaseTable } from "./case-table.js";
import { type Harness, type Pair, watchStreams } from "./harness.js";
import { Inbox } from "./inbox.js";
import { StreamProbe } from "./stream-probe.js";

async function identities(harness: Harness): Promise<void> {
  const { client, server } = await harness.pair();
  for (const [{ peer }, expected] of [
    [client, harness.fixture.serverIdentity],
    [server, harness.fixture.clientIdentity],
  ] as const) {
    // Serial numbers are random, so a fixture may omit them.
    const { serialNumber } = peer;
    assert.deepEqual({ ...peer }, { ...(serialNumber && { serialNumber }), ...expected });
  }
  assert.notEqual(client.remoteAddress, "");
  assert.notEqual(server.remoteAddress, "");
}

async function realPort(harness: Harness): Promise<void> {
  const listener = await harness.listen();
  assert.match(listener.address, /:[1-9]\d*$/);
}

async function closeReachesPeer(harness: Harness): Promise<void> {
  const { client, server } = await harness.pair();
  client.close(4_000_000_000, "test reason");
  assert.deepEqual(await harness.withTimeout(client.closed, "closed at the closing end"), {
    by: "local",
    code: 4_000_000_000,
    reason: "test reason",
  });
  assert.deepEqual(await harness.withTimeout(server.closed, "closed at the peer"), {
    by: "remote",
    code: 4_000_000_000,
    reason: "test reason",
  });
}

async function serverCloses(harness: Harness): Promise<void> {
  const { client, server } = await harness.pair();
  server.close(0, "");
  assert.deepEqual(await harness.withTimeout(server.closed, "closed at the closing end"), {
    by: "local",
    code: 0,
    reason: "",
  });
  assert.deepEqual(await harness.withTimeout(client.closed, "closed at the peer"), {
    by: "remote",
    code: 0,
    reason: "",
  });
}

async function closeTwice(harness: Harness): Promise<void> {
  const { client } = await harness.pair();
  client.close(1, "first");
  client.close(2, "second");
  assert.equal((await harness.withTimeout(client.closed, "closed")).code, 1);
  client.close(3, "third");
  assert.throws(() => client.openStream("conformance/1"));
}

async function connectToUnreachable(harness: Harness): Promise<void> {
  const { connectTimeoutMs } = harness.config;
  const attempt = harness.fixture.client.connect(harness.fixture.unreachableAddress, {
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
}

async function connectWithLongTimeout(harness: Harness): Promise<void> {
  const listener = await harness.listen();
  for (const timeoutMs of [2 ** 31, Number.MAX_SAFE_INTEGER]) {
    await harness.withTimeout(
      harness.fixture.client.connect(listener.address, { timeoutMs }),
      `connect with a timeoutMs of ${timeoutMs}`,
    );
  }
}

async function abortDuringConnect(harness: Harness): Promise<void> {
  const controller = new AbortController();
  const attempt = harness.fixture.client.connect(harness.fixture.unreachableAddress, {
    signal: controller.signal,
  });
  const outcome = assert.rejects(
    harness.withTimeout(attempt, "the rejection"),
    (error: unknown) => error === controller.signal.reason,
  );
  await harness.sleep(5);
  controller.abort(new Error("aborted by the test"));
  await outcome;
}

async function abortBeforeConnect(harness: Harness): Promise<void> {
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
}

async function abortAfterConnect(harness: Harness): Promise<void> {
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
}

async function addressInUse(harness: Harness): Promise<void> {
  const listener = await harness.listen();
  const again = harness.fixture.server.listen({
    address: listener.address,
    onConnection: harness.accepted.put,
  });
  await assert.rejects(harness.withTimeout(again, "the rejection"), (error: unknown) => {
    const cause = error instanceof Error ? error.cause : undefined;
    return cause instanceof Error && "code" in cause && cause.code === "EADDRINUSE";
  });
}

async function listenerCloses(harness: Harness): Promise<void> {
  const listener = await harness.listen();
  const pair = await harness.pairAt(listener.address);
  await harness.withTimeout(listener.close(), "close() of the listener");
  await harness.withTimeout(listener.close(), "the second close() of the listener");
  const { opener, acceptor } = await harness.open(pair);
  opener.writeText("still here");
  opener.stream.end();
  await harness.withTimeout(acceptor.finished, "bytes on the old connection");
  assert.equal(acceptor.text(), "still here");
  await assert.rejects(
    harness.fixture.client.connect(listener.address, {
      timeoutMs: harness.config.connectTimeoutMs,
    }),
  );
}

async function oldListenerCloses(harness: Harness): Promise<void> {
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
}

async function transportCloses(harness: Harness): Promise<void> {
  const listener = await harness.listen();
  const { client, server } = await harness.pairAt(listener.address);
  const first = harness.fixture.server.close();
  assert.equal(
    harness.fixture.server.close(),
    first,
    "close() must return the same promise each time",
  );
  await harness.withTimeout(first, "close() of the transport");
  assert.equal((await harness.withTimeout(server.closed, "closed at the closing end")).by, "local");
  assert.equal((await harness.withTimeout(client.closed, "closed at the peer")).by, "remote");
  await assert.rejects(harness.fixture.server.connect(listener.address));
  await assert.rejects(
    harness.fixture.server.listen({
      address: harness.fixture.listenAddress,
      onConnection: harness.accepted.put,
    }),
  );
}

async function closeWhileConnecting(harness: Harness): Promise<void> {
  const attempt = harness.fixture.client.connect(harness.fixture.unreachableAddress);
  const outcome = assert.rejects(
    harness.withTimeout(attempt, "the rejection"),
    (error: unknown) => {
      return error instanceof Error && !/Harness timed out/.test(error.message);
    },
  );
  await harness.sleep(5);
  await harness.withTimeout(harness.fixture.client.close(), "close() of the transport");
  await outcome;
}

async function manyConnections(harness: Harness): Promise<void> {
  const listener = await harness.listen();
  const pairs: Pair[] = [];
  for (let count = 0; count < 8; count += 1) pairs.push(await harness.pairAt(listener.address));
  const [closed, ...others] = pairs as [Pair, ...Pair[]];
  closed.client.close(7, "one of many");
  assert.equal((await harness.withTimeout(closed.server.closed, "closed at the server")).code, 7);
  for (const [index, pair] of others.entries()) {
    const { opener, acceptor } = await harness.open(pair);
    opener.writeText(`connection ${index}`);
    opener.stream.end();
    await harness.withTimeout(acceptor.finished, "bytes on another connection");
    assert.equal(acceptor.text(), `connection ${index}`);
  }
}

async function statistics(harness: Harness): Promise<void> {
  const pair = await harness.pair();
  const { opener, acceptor } = await harness.open(pair);
  opener.writeText("0123456789");
  opener.stream.end();
  await harness.withTimeout(acceptor.finished, "the bytes");
  assert.ok(pair.client.stats().bytesSent >= 10);
  assert.ok(pair.server.stats().bytesReceived >= 10);
  assert.equal(pair.server.stats().openStreams, 1);
  const { roundTripMs } = pair.client.stats();
  assert.ok(roundTripMs === null || roundTripMs >= 0);
}

/**
 * The dialer writes as soon as it connects, so its data may arrive together with the end of the
 * handshake.
 */
async function streamsAtOnce(harness: Harness): Promise<void> {
  const { server, client, listenAddress } = harness.fixture;
  const streams = new Inbox<StreamProbe>();
  const onConnection = (connection: Connection): void => watchStreams(connection, streams);
  const listener = await harness.withTimeout(
    server.listen({ address: listenAddress, onConnection }),
    "listen",
  );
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
}

/**
 * The listener opens a stream in `onConnection`. The dialer must see it without further traffic.
 */
async function acceptorOpensFirst(harness: Harness): Promise<void> {
  const { server, client, listenAddress } = harness.fixture;
  const onConnection = (connection: Connection): void =>
    new StreamProbe(connection.openStream("server-first")).writeText("welcome");
  const listener = await harness.withTimeout(
    server.listen({ address: listenAddress, onConnection }),
    "listen",
  );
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
}

/** `connect()` must resolve regardless of how soon the listener closes the connection. */
async function acceptorClosesAtOnce(harness: Harness): Promise<void> {
  const { server, client, listenAddress } = harness.fixture;
  const onConnection = (connection: Connection): void => connection.close(7, "not now");
  const listener = await harness.withTimeout(
    server.listen({ address: listenAddress, onConnection }),
    "listen",
  );
  for (let round = 0; round < 16; round += 1) {
    const connection = await harness.withTimeout(client.connect(listener.address), "connect");
    assert.deepEqual(await harness.withTimeout(connection.closed, "closed at the dialer"), {
      by: "remote",
      code: 7,
      reason: "not now",
    });
  }
}

/** Cases for connections and listeners. */
export const connectionCases: CaseTable = {
  "reports the peer's identity at both ends": identities,
  "reports the actual port of a listener on port 0": realPort,
  "delivers the close code and reason to the peer": closeReachesPeer,
  "lets the server close a connection": serverCloses,
  "ignores a second close and opens no stream after closing": closeTwice,
  "fails to connect to an unreachable address within timeoutMs": connectToUnreachable,
  "accepts a timeoutMs beyond the 32-bit timer range": connectWithLongTimeout,
  "rejects an aborted connect with the signal's reason": abortDuringConnect,
  "does not connect if the signal is already aborted": abortBeforeConnect,
  "ignores an abort after connecting": abortAfterConnect,
  "rejects an address in use with EADDRINUSE as the cause": addressInUse,
  "keeps existing connections but accepts no more after a listener closes": listenerCloses,
  "keeps a new listener open when the old one at its address closes again": oldListenerCloses,
  "closes all connections when the transport closes": transportCloses,
  "rejects pending connects when the transport closes": closeWhileConnecting,
  "keeps connections independent": manyConnections,
  "delivers a stream opened immediately after connect": streamsAtOnce,
  "delivers a stream opened in onConnection": acceptorOpensFirst,
  "resolves connect and reports the reason if onConnection closes immediately":
    acceptorClosesAtOnce,
  "counts bytes and streams in stats": statistics,
};
