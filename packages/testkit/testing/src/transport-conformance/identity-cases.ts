import assert from "node:assert/strict";
import type { IdentityRejection, PeerIdentity } from "@octopii/interfaces";
import { type CaseTable, type Harness, unanswered, withCode } from "./harness.ts";
import { type PeerRequest, rejectionReason } from "./options.ts";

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

const node = { name: "node-7", nodeId: 7 };

/** Connects a new peer to the fixture, and checks the identity that the fixture's side sees. */
async function checkPeer(harness: Harness, request: PeerRequest, isDialer: boolean): Promise<void> {
  const { transport, serialNumber, listenAddress } = await harness.createPeer(request);
  const { client, serverIdentity } = harness.fixture;
  const { address } = await (isDialer
    ? harness.listen()
    : transport.listen({ address: listenAddress, onConnection: harness.accepted.put }));
  const dial = (isDialer ? transport : client).connect(address);
  if (request.isForged) {
    await captureError(harness, dial);
    await harness.sleep();
    return assert.equal(
      harness.accepted.size,
      0,
      "onConnection was called despite a forged identity",
    );
  }
  const dialed = await harness.withTimeout(dial, "connect");
  // The `auto` transport may deliver a node's connection only with its first stream.
  dialed.openStream("conformance/1");
  const accepted = await harness.withTimeout(harness.accepted.next(), "onConnection");
  const expected: PeerIdentity = { ...request, cluster: serverIdentity.cluster, serialNumber };
  assert.deepEqual({ ...(isDialer ? accepted : dialed).peer }, expected);
  assert.match(serialNumber, /^(?!00)([0-9A-F]{2})+$/);
}

/** Cases for the identities on which permissions and revocation rely, and for their rejection. */
export const identityCases: CaseTable = {
  async "reports the role and serial number of each client"(harness) {
    // The name repeats, so that an identity that is cached by name is detected.
    for (const role of ["admin", "read-write", "read-only"] as const)
      await checkPeer(harness, { name: "ada", nodeId: null, role }, true);
  },

  async "reports the ID and serial number of a node, whichever side dials"(harness) {
    for (const isDialer of [true, false]) await checkPeer(harness, node, isDialer);
  },

  async "rejects a forged identity, whichever side dials"(harness) {
    for (const isDialer of [true, false])
      await checkPeer(harness, { ...node, isForged: true }, isDialer);
  },

  async "rejects a node of another cluster, or reports its cluster"(harness) {
    const own = await harness.createPeer(node);
    const foreign = await harness.createPeer({ ...node, isForeign: true });
    const onConnection = harness.accepted.put;
    for (const [dialer, { transport, listenAddress }] of [
      [own, foreign],
      [foreign, own],
    ] as const) {
      const { address } = await transport.listen({ address: listenAddress, onConnection });
      const dial = dialer.transport.connect(address).catch((error: unknown) => {
        if (getRejection(error) === undefined) throw error;
        return null;
      });
      const dialed = await harness.withTimeout(dial, "connect");
      if (dialed === null) continue;
      const accepted = await harness.withTimeout(harness.accepted.next(), "onConnection");
      const { cluster } = (dialer === own ? dialed : accepted).peer;
      assert.ok(
        cluster !== null && cluster !== harness.fixture.serverIdentity.cluster,
        `A node of another cluster would count as a member, because peer.cluster is ${cluster}`,
      );
    }
  },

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
