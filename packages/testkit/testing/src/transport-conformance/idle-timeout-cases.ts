import assert from "node:assert/strict";
import type { CaseTable } from "./harness.ts";

/**
 * The idle timeout for these cases. Long enough that a stall on a busy machine does not trigger it.
 */
export const idleTimeoutMs = 1_500;

/** Cases that need a short idle timeout and a network that can be cut. */
export const idleTimeoutCases: CaseTable = {
  async "keeps an idle connection open, and times out both ends after a network cut"(harness) {
    const pair = await harness.pair();
    const { opener, acceptor } = await harness.open(pair);
    // A connection without application traffic must stay open.
    await harness.sleep(idleTimeoutMs * 1.5);
    assert.equal(
      opener.closes + acceptor.closes,
      0,
      "an idle connection closed although both ends are alive",
    );
    const { cut } = harness.fixture;
    assert.ok(cut !== undefined, "the factory must return `cut` when `idleTimeoutMs` is set");
    cut();
    opener.writeText("sent after the cut");
    const timeoutMs = Math.max(harness.config.waitMs, idleTimeoutMs * 4);
    for (const connection of [pair.client, pair.server]) {
      const { by } = await harness.withTimeout(
        connection.closed,
        "the idle timeout after the network was cut",
        timeoutMs,
      );
      assert.equal(by, "timeout");
    }
    for (const probe of [opener, acceptor]) {
      assert.equal(
        (await harness.withTimeout(probe.closed, "the streams to close")).error?.by,
        "connection",
      );
    }
  },
};
