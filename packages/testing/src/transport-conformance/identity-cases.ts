import assert from "node:assert/strict";
import type { IdentityRejection } from "@octopii/interfaces";
import type { CaseTable, Harness } from "./harness.js";
import { unanswered, withCode } from "./harness.js";
import { rejectionReason } from "./options.js";

/** Returns the error of a connection attempt. Fails the case if the attempt succeeds. */
async function captureError(
  harness: Harness,
  dial: Promise<unknown>,
  matcher = withCode("OCTOPII_TRANSPORT_PEER_REJECTED"),
): Promise<unknown> {
  const outcome = await harness.withTimeout(
    dial.then(
      () => null,
      (error: unknown) => ({ error }),
    ),
    "connect to settle",
  );
  assert.ok(outcome !== null, "connect() resolved, but it should have failed");
  matcher(outcome.error);
  return outcome.error;
}

const getRejection = (error: unknown): IdentityRejection | undefined =>
  (error as { details?: { rejection?: IdentityRejection } }).details?.rejection;

/** Cases for identity rejection. */
export const identityCases: CaseTable = {
  async "sets details.rejection when the dialer rejects the listener"(harness) {
    const listener = await harness.listen();
    const rejection = getRejection(
      await captureError(
        harness,
        harness.fixture.rejectingPeer.transport.connect(listener.address),
      ),
    );
    assert.equal(rejection?.by, "local");
    assert.ok(rejection.reason.includes(rejectionReason), `the reason is "${rejection.reason}"`);
    await harness.sleep();
    assert.equal(
      harness.accepted.size,
      0,
      "onConnection was called although the dialer rejected the listener",
    );
  },

  async "sets details.rejection when the listener rejects the dialer"(harness) {
    const { transport, listenAddress } = harness.fixture.rejectingPeer;
    const listening = transport.listen({
      address: listenAddress,
      onConnection: harness.accepted.put,
    });
    const listener = await harness.withTimeout(listening, "listen");
    const rejection = getRejection(
      await captureError(harness, harness.fixture.client.connect(listener.address)),
    );
    assert.equal(rejection?.by, "remote");
    assert.ok(rejection.reason.includes(rejectionReason), `the reason is "${rejection.reason}"`);
    assert.equal(harness.accepted.size, 0, "onConnection was called for a rejected peer");
  },

  async "does not set details.rejection for an unreachable peer"(harness) {
    const { connectTimeoutMs } = harness.config;
    const error = await captureError(
      harness,
      harness.connectToUnreachable({
        timeoutMs: connectTimeoutMs,
      }),
      unanswered,
    );
    assert.equal(
      getRejection(error),
      undefined,
      "an unreachable peer must not set details.rejection",
    );
  },
};
