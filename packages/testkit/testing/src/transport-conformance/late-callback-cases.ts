import assert from "node:assert/strict";
import type { CaseTable } from "./harness.ts";
import { maxBufferedBytes } from "./options.ts";
import { StreamProbe } from "./stream-probe.ts";

/** Cases for late or misordered callbacks. */
export const lateCallbackCases: CaseTable = {
  /**
   * If the peer's end or reset is the last event of a stream, `onReadable` must precede `onClose`.
   */
  async "calls onReadable for a final end or reset before onClose"(harness) {
    const pair = await harness.pair();
    for (const finish of ["end", "reset"] as const) {
      const { opener, acceptor } = await harness.open(pair);
      await harness.end(acceptor, opener);
      const order: string[] = [];
      const { onReadable, onClose } = acceptor.stream;
      acceptor.stream.onReadable = () => {
        onReadable?.();
        order.push(acceptor.stream.ended ? "ended" : `reset ${acceptor.stream.resetCode}`);
      };
      acceptor.stream.onClose = (close) => {
        order.push("closed");
        onClose?.(close);
      };
      if (finish === "end") opener.stream.end();
      else opener.stream.reset(5);
      await harness.withTimeout(acceptor.closed, "onClose at the acceptor");
      await harness.sleep();
      assert.deepEqual(order, [finish === "end" ? "ended" : "reset 5", "closed"]);
    }
  },

  /**
   * No `onReadable` may follow `stop()` or `close()`, even for data that arrived in the same turn.
   */
  async "calls neither onReadable nor onStream after a stop or close"(harness) {
    for (const how of ["stop", "close"] as const) {
      const pair = await harness.pair();
      const pairs = [
        await harness.open(pair, { acceptorReads: false }),
        await harness.open(pair, { acceptorReads: false }),
      ];
      let aborted = false;
      let late = 0;
      const abortStream = (): void => {
        aborted = true;
        if (how === "close") pair.server.close(1, "enough");
        else for (const { acceptor } of pairs) acceptor.stream.stop(1);
      };
      const called = (): void => {
        if (aborted) late += 1;
        else abortStream();
      };
      for (const { acceptor } of pairs) acceptor.stream.onReadable = called;
      pair.server.onStream = called;
      for (const { opener } of pairs) opener.writeText("first");
      // Keep sending, so that data is in flight at the time of the abort.
      for (let more = 0; more < 20; more += 1) {
        for (const { opener } of pairs)
          if (opener.closes === 0 && opener.drains === 0) opener.tryWriteText("more");
        // Open two streams: the first closes the connection while the second is in flight.
        if (how === "close" && !aborted)
          for (const protocol of ["one", "more"]) new StreamProbe(pair.client.openStream(protocol));
        await harness.sleep(0);
      }
      await harness.sleep();
      assert.ok(aborted, "no data or stream arrived");
      assert.equal(late, 0, `${late} callbacks ran after ${how}()`);
      pair.client.close(0, "");
    }
  },

  /** An asynchronous `onStream` handler may set its callbacks after the peer has disconnected. */
  async "calls an onClose that is set after the connection has closed"(harness) {
    const { client, server } = await harness.pair();
    const stream = client.openStream("conformance/1");
    server.close(0, "");
    await harness.withTimeout(client.closed, "the close of the connection");
    await harness.sleep();
    const closed = new Promise((resolve) => {
      stream.onClose = resolve;
    });
    await harness.withTimeout(closed, "onClose");
  },

  /** No `onDrain` may follow a local `reset()`. */
  async "does not call onDrain after a reset"(harness) {
    const { opener, acceptor } = await harness.open(await harness.pair(), { acceptorReads: false });
    const piece = new Uint8Array(64 * 1024);
    for (let taken = 0; opener.stream.write(piece); taken += piece.length) {
      assert.ok(taken <= maxBufferedBytes, "write() never returned false");
    }
    opener.stream.reset(1);
    const { drains } = opener;
    acceptor.startReading();
    await harness.withTimeout(acceptor.resetByPeer, "the reset");
    await harness.sleep();
    assert.equal(opener.drains, drains, "onDrain was called after a local reset");
  },
};
