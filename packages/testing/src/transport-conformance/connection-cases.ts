import assert from "node:assert/strict";
import type { Connection } from "@octopii/interfaces";
import type { CaseTable } from "./case-table.js";
import { Inbox } from "./inbox.js";
import { type Lab, type Pair, watchStreams } from "./lab.js";
import { StreamProbe } from "./stream-probe.js";

async function identities(lab: Lab): Promise<void> {
  const { client, server } = await lab.pair();
  assert.deepEqual({ ...client.peer }, { ...lab.fixture.serverIdentity });
  assert.deepEqual({ ...server.peer }, { ...lab.fixture.clientIdentity });
  assert.notEqual(client.remoteAddress, "");
  assert.notEqual(server.remoteAddress, "");
}

async function realPort(lab: Lab): Promise<void> {
  const listener = await lab.listen();
  assert.match(listener.address, /:[1-9]\d*$/);
}

async function closeReachesPeer(lab: Lab): Promise<void> {
  const { client, server } = await lab.pair();
  client.close(4_000_000_000, "enough of it");
  assert.deepEqual(await lab.within(client.closed, "closed at the closer"), {
    by: "local",
    code: 4_000_000_000,
    reason: "enough of it",
  });
  assert.deepEqual(await lab.within(server.closed, "closed at the peer"), {
    by: "remote",
    code: 4_000_000_000,
    reason: "enough of it",
  });
}

async function serverCloses(lab: Lab): Promise<void> {
  const { client, server } = await lab.pair();
  server.close(0, "");
  assert.deepEqual(await lab.within(server.closed, "closed at the closer"), {
    by: "local",
    code: 0,
    reason: "",
  });
  assert.deepEqual(await lab.within(client.closed, "closed at the peer"), {
    by: "remote",
    code: 0,
    reason: "",
  });
}

async function closeTwice(lab: Lab): Promise<void> {
  const { client } = await lab.pair();
  client.close(1, "first");
  client.close(2, "second");
  assert.equal((await lab.within(client.closed, "closed")).code, 1);
  client.close(3, "third");
  assert.throws(() => client.openStream("conformance/1"));
}

async function connectToNobody(lab: Lab): Promise<void> {
  const { connectTimeoutMs } = lab.config;
  const attempt = lab.fixture.client.connect(lab.fixture.unreachableAddress, {
    timeoutMs: connectTimeoutMs,
  });
  const outcome = attempt.then(
    () => "a connection to nobody",
    (error: unknown) => (error instanceof Error ? "refused" : `rejected with ${String(error)}`),
  );
  // On the same event loop as the transport's own timer, so that a busy machine delays both.
  const tooLate = lab
    .pause(connectTimeoutMs * 4)
    .then(() => `nothing within four times its timeoutMs of ${connectTimeoutMs}`);
  assert.equal(await Promise.race([outcome, tooLate]), "refused");
}

async function patientConnect(lab: Lab): Promise<void> {
  const listener = await lab.listen();
  for (const timeoutMs of [2 ** 31, Number.MAX_SAFE_INTEGER]) {
    await lab.within(
      lab.fixture.client.connect(listener.address, { timeoutMs }),
      `connect with a timeoutMs of ${timeoutMs}`,
    );
  }
}

async function abortDuringConnect(lab: Lab): Promise<void> {
  const controller = new AbortController();
  const attempt = lab.fixture.client.connect(lab.fixture.unreachableAddress, {
    signal: controller.signal,
  });
  const outcome = assert.rejects(
    lab.within(attempt, "the refusal"),
    (error: unknown) => error === controller.signal.reason,
  );
  await lab.pause(5);
  controller.abort(new Error("no longer wanted"));
  await outcome;
}

async function abortBeforeConnect(lab: Lab): Promise<void> {
  const listener = await lab.listen();
  const signal = AbortSignal.abort(new Error("never wanted"));
  await assert.rejects(
    lab.fixture.client.connect(listener.address, { signal }),
    (error: unknown) => error === signal.reason,
  );
  await lab.pause();
  assert.equal(
    lab.accepted.size,
    0,
    "the server must not see a connection that was given up before it began",
  );
}

async function abortAfterConnect(lab: Lab): Promise<void> {
  const listener = await lab.listen();
  const controller = new AbortController();
  const client = await lab.within(
    lab.fixture.client.connect(listener.address, { signal: controller.signal }),
    "connect",
  );
  controller.abort(new Error("too late"));
  await lab.pause();
  assert.equal(
    client.openStream("conformance/1").ended,
    false,
    "an abort after the connection stands must not close it",
  );
}

async function addressInUse(lab: Lab): Promise<void> {
  const listener = await lab.listen();
  const again = lab.fixture.server.listen({
    address: listener.address,
    onConnection: lab.accepted.put,
  });
  await assert.rejects(lab.within(again, "the refusal"), (error: unknown) => {
    const cause = error instanceof Error ? error.cause : undefined;
    return cause instanceof Error && "code" in cause && cause.code === "EADDRINUSE";
  });
}

async function listenerCloses(lab: Lab): Promise<void> {
  const listener = await lab.listen();
  const pair = await lab.pairAt(listener.address);
  await lab.within(listener.close(), "close of the listener");
  await lab.within(listener.close(), "second close of the listener");
  const { opener, acceptor } = await lab.open(pair);
  opener.say("still here");
  opener.stream.end();
  await lab.within(acceptor.finished, "bytes on the old connection");
  assert.equal(acceptor.text(), "still here");
  await assert.rejects(
    lab.fixture.client.connect(listener.address, { timeoutMs: lab.config.connectTimeoutMs }),
  );
}

async function oldListenerCloses(lab: Lab): Promise<void> {
  const old = await lab.listen();
  const { server } = lab.fixture;
  // A connection that outlives its listener may keep what the next one at the address uses too.
  await lab.pairAt(old.address);
  await lab.within(old.close(), "close of the old listener");
  const next = await lab.within(
    server.listen({ address: old.address, onConnection: lab.accepted.put }),
    "listen at the same address",
  );
  await lab.within(old.close(), "second close of the old listener");
  await lab.pairAt(next.address);
}

async function transportCloses(lab: Lab): Promise<void> {
  const listener = await lab.listen();
  const { client, server } = await lab.pairAt(listener.address);
  const first = lab.fixture.server.close();
  assert.equal(lab.fixture.server.close(), first, "close gives the same promise each time");
  await lab.within(first, "close of the transport");
  assert.equal((await lab.within(server.closed, "closed at the closer")).by, "local");
  assert.equal((await lab.within(client.closed, "closed at the peer")).by, "remote");
  await assert.rejects(lab.fixture.server.connect(listener.address));
  await assert.rejects(
    lab.fixture.server.listen({
      address: lab.fixture.listenAddress,
      onConnection: lab.accepted.put,
    }),
  );
}

async function closeWhileConnecting(lab: Lab): Promise<void> {
  const attempt = lab.fixture.client.connect(lab.fixture.unreachableAddress);
  const outcome = assert.rejects(lab.within(attempt, "the refusal"), (error: unknown) => {
    return error instanceof Error && !/not within/.test(error.message);
  });
  await lab.pause(5);
  await lab.within(lab.fixture.client.close(), "close of the transport");
  await outcome;
}

async function manyConnections(lab: Lab): Promise<void> {
  const listener = await lab.listen();
  const pairs: Pair[] = [];
  for (let count = 0; count < 8; count += 1) pairs.push(await lab.pairAt(listener.address));
  const [closed, ...others] = pairs as [Pair, ...Pair[]];
  closed.client.close(7, "one of many");
  assert.equal((await lab.within(closed.server.closed, "closed at the server")).code, 7);
  for (const [index, pair] of others.entries()) {
    const { opener, acceptor } = await lab.open(pair);
    opener.say(`connection ${index}`);
    opener.stream.end();
    await lab.within(acceptor.finished, "bytes on another connection");
    assert.equal(acceptor.text(), `connection ${index}`);
  }
}

async function statistics(lab: Lab): Promise<void> {
  const pair = await lab.pair();
  const { opener, acceptor } = await lab.open(pair);
  opener.say("0123456789");
  opener.stream.end();
  await lab.within(acceptor.finished, "the bytes");
  assert.ok(pair.client.stats().bytesSent >= 10);
  assert.ok(pair.server.stats().bytesReceived >= 10);
  assert.equal(pair.server.stats().openStreams, 1);
  const { roundTripMs } = pair.client.stats();
  assert.ok(roundTripMs === null || roundTripMs >= 0);
}

/** The dialer speaks in the very turn in which its connection stands, and its words may come with the last of the handshake. */
async function streamsAtOnce(lab: Lab): Promise<void> {
  const { server, client, listenAddress } = lab.fixture;
  const streams = new Inbox<StreamProbe>();
  const onConnection = (connection: Connection): void => watchStreams(connection, streams);
  const listener = await lab.within(
    server.listen({ address: listenAddress, onConnection }),
    "listen",
  );
  const said = client.connect(listener.address).then((connection) => {
    const opener = new StreamProbe(connection.openStream("at-once"));
    opener.say("first words");
    opener.stream.end();
    return opener;
  });
  const opener = await lab.within(said, "connect");
  const acceptor = await lab.within(
    streams.next(),
    "the stream, at the onStream that onConnection has set",
  );
  acceptor.startReading();
  await lab.within(acceptor.finished, "the first words");
  assert.equal(acceptor.text(), "first words");
  assert.equal(opener.closes, 0, "the other direction is still open");
}

/** The accepting end speaks first, as its connection stands: nothing else that comes may be needed for the dialer to see it. */
async function acceptorSpeaksFirst(lab: Lab): Promise<void> {
  const { server, client, listenAddress } = lab.fixture;
  const onConnection = (connection: Connection): void =>
    new StreamProbe(connection.openStream("greeting")).say("welcome");
  const listener = await lab.within(
    server.listen({ address: listenAddress, onConnection }),
    "listen",
  );
  // Whether the greeting comes with the last of the handshake is a matter of luck, so there are several.
  for (let round = 0; round < 16; round += 1) {
    const connection = await lab.within(client.connect(listener.address), "connect");
    const streams = new Inbox<StreamProbe>();
    watchStreams(connection, streams);
    // Long for a stream, and shorter than until a transport that had missed it looks again.
    await lab.within(
      streams.next(),
      "the stream that the accepting end opened at once",
      lab.config.waitMs / 5,
    );
    connection.close(0, "");
  }
}

/** Whether the dialer gets a connection is not to depend on how soon the accepting end closes it. */
async function acceptorClosesAtOnce(lab: Lab): Promise<void> {
  const { server, client, listenAddress } = lab.fixture;
  const onConnection = (connection: Connection): void => connection.close(7, "not now");
  const listener = await lab.within(
    server.listen({ address: listenAddress, onConnection }),
    "listen",
  );
  for (let round = 0; round < 16; round += 1) {
    const connection = await lab.within(client.connect(listener.address), "connect");
    assert.deepEqual(await lab.within(connection.closed, "closed at the dialer"), {
      by: "remote",
      code: 7,
      reason: "not now",
    });
  }
}

/** Cases about connections and listeners. */
export const connectionCases: CaseTable = {
  "both ends learn who the other is": identities,
  "a listener on port 0 says which port it got": realPort,
  "the code and reason of a close reach the peer": closeReachesPeer,
  "the accepting end can close": serverCloses,
  "closing again does nothing, and no stream opens afterwards": closeTwice,
  "connecting to nobody ends by its timeoutMs": connectToNobody,
  "a timeoutMs of months is no reason to give up at once": patientConnect,
  "an abort ends an attempt to connect with the signal's reason": abortDuringConnect,
  "an abort before connecting ends it before it begins": abortBeforeConnect,
  "an abort after connecting changes nothing": abortAfterConnect,
  "an address in use is refused with EADDRINUSE in the cause": addressInUse,
  "a closed listener keeps its connections and takes no more": listenerCloses,
  "closing an old listener again leaves the next one at its address alone": oldListenerCloses,
  "closing a transport closes its connections": transportCloses,
  "closing a transport ends its attempts to connect": closeWhileConnecting,
  "connections are independent": manyConnections,
  "a stream that is opened at once reaches the listener's onStream": streamsAtOnce,
  "a stream that the listener's side opens at once reaches the dialer": acceptorSpeaksFirst,
  "a connection that the listener's side closes at once opens, and says why it closed":
    acceptorClosesAtOnce,
  "statistics count": statistics,
};
