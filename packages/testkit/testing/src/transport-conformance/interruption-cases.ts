import assert from "node:assert/strict";
import type { CaseTable, Pair } from "./harness.ts";
import { pattern, StreamProbe } from "./stream-probe.ts";

/** Delays in milliseconds, chosen to hit the start, the middle and the end of an operation. */
const delaysMs = [0, 0.2, 0.5, 1, 2, 3, 5, 8, 13, 21];

/** Starts bulk, short, reset and stopped streams in both directions. */
function startMixedTraffic(pair: Pair): StreamProbe[] {
  const streams: StreamProbe[] = [];
  for (const connection of [pair.client, pair.server]) {
    const bulk = new StreamProbe(connection.openStream("bulk"));
    bulk.send(pattern(300_000)).catch(() => undefined);
    const brief = new StreamProbe(connection.openStream("brief", { unidirectional: true }));
    brief.writeText("x");
    brief.stream.end();
    const cut = new StreamProbe(connection.openStream("cut"));
    cut.stream.reset(1);
    const stopped = new StreamProbe(connection.openStream("stopped"));
    stopped.stream.stop(2);
    streams.push(bulk, brief, cut, stopped);
  }
  return streams;
}

/** Cases that abort or close at arbitrary times. */
export const interruptionCases: CaseTable = {
  async "aborts a connection attempt at any time"(harness) {
    const listener = await harness.listen();
    for (const delayMs of delaysMs) {
      const controller = new AbortController();
      const dial = harness.fixture.client.connect(listener.address, { signal: controller.signal });
      const outcome = dial.then(
        (connection) => ({ connection, error: null }),
        (error: unknown) => ({ connection: null, error }),
      );
      await harness.sleep(delayMs);
      controller.abort(new Error(`aborted by the test after ${delayMs} ms`));
      const { connection, error } = await harness.withTimeout(outcome, "connect to settle");
      if (connection === null) assert.equal(error, controller.signal.reason);
      else connection.close(0, "");
    }
    // The listener must still work, and every connection that it accepted must close.
    const pair = await harness.pairAt(listener.address).catch(() => null);
    assert.ok(pair !== null, "connect() failed after many aborted attempts");
    for (let left = harness.accepted.size; left > 0; left -= 1) {
      const accepted = await harness.withTimeout(harness.accepted.next(), "an accepted connection");
      accepted.close(0, "");
      await harness.withTimeout(accepted.closed, "an aborted connection to close");
    }
  },

  async "closes a connection at any time"(harness) {
    const listener = await harness.listen();
    for (const [i, delayMs] of delaysMs.entries()) {
      const pair = await harness.pairAt(listener.address);
      const streams = startMixedTraffic(pair);
      await harness.sleep(delayMs);
      const [closer, other] = i % 2 === 0 ? [pair.client, pair.server] : [pair.server, pair.client];
      closer.close(9, "now");
      assert.equal((await harness.withTimeout(other.closed, "closed at the peer")).code, 9);
      for (const inbox of [pair.clientStreams, pair.serverStreams])
        while (inbox.size > 0) streams.push(await inbox.next());
      await harness.expectFinalClose(streams, 0);
      assert.throws(() => closer.openStream("late"));
    }
  },
};
