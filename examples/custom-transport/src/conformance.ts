/** Runs the transport conformance suite: `pnpm conformance`. */
import { type AddressInfo, createServer } from "node:net";
import { after, test } from "node:test";
import {
  createAuthority,
  identifyForCluster,
  issueClientCertificate,
  issueNodeCertificate,
  readCertificate,
} from "@octopii/certificates";
import { createTransport } from "@octopii/core";
import type { Scheduler } from "@octopii/interfaces";
import {
  createRelayedTransport,
  type PeerRequest,
  rejectionReason,
  testTransport,
} from "@octopii/testing/transport-conformance";
import webSocket from "./web-socket.js";

const cluster = "demo";
const authority = await createAuthority({ cluster });
const forger = await createAuthority({ cluster });
const neighbor = await createAuthority({ cluster: "other" });
const identify = identifyForCluster({ cluster });
const identity = (nodeId: number) => ({ name: `node-${nodeId}`, cluster, nodeId });
// Low limits let the suite exceed them quickly.
const limits = { maxIncomingStreams: 500, connectionWindowBytes: 2 * 1024 * 1024 };

/** Issues a certificate, and creates the transport under test with it. */
async function createPeer({ name, nodeId, role, isForged, isForeign }: PeerRequest, options = {}) {
  let issuer = authority;
  if (isForged) issuer = forger;
  else if (isForeign) issuer = neighbor;
  const subject = { cluster: isForeign ? "other" : cluster, name };
  const issued = await (nodeId === null
    ? issueClientCertificate(issuer, { ...subject, role })
    : issueNodeCertificate(issuer, { ...subject, nodeId }));
  const authorities = authority.certificate + (isForged ? forger : neighbor).certificate;
  const credentials = { ...issued, authorities };
  return {
    transport: await createTransport({
      ...limits,
      identify,
      ...options,
      credentials,
      transport: webSocket,
    }),
    serialNumber: readCertificate(issued.certificate).serialNumber,
    listenAddress: "127.0.0.1:0",
  };
}

const scheduler: Scheduler = {
  setTimer: (delayMs, callback) => {
    const timer = setTimeout(callback, delayMs);
    return { cancel: () => clearTimeout(timer) };
  },
  nextTurn: setImmediate,
};

// A server that accepts connections and never responds.
const mute = createServer((socket) => {
  socket.on("error", () => undefined);
  socket.resume();
});
await new Promise<void>((resolve) => void mute.listen(0, "127.0.0.1", resolve));
after(() => void mute.close());

const cases = testTransport(
  "WebSocket",
  async ({ idleTimeoutMs }) => {
    const timeouts = idleTimeoutMs === null ? {} : { idleTimeoutMs };
    const { transport: server } = await createPeer(identity(1), timeouts);
    const fixture = {
      server,
      client: (await createPeer(identity(2), timeouts)).transport,
      listenAddress: "127.0.0.1:0",
      unreachableAddress: `127.0.0.1:${(mute.address() as AddressInfo).port}`,
      rejectingPeer: await createPeer(identity(3), {
        identify: () => ({ accepted: false, reason: rejectionReason }),
      }),
      createPeer,
      serverIdentity: identity(1),
      clientIdentity: identity(2),
    };
    if (idleTimeoutMs === null) return fixture;
    // The idle timeout test needs a way to cut the network between the two.
    const { transport, cut, dispose } = createRelayedTransport(server);
    return { ...fixture, server: transport, cut, dispose };
  },
  { scheduler, streamTotal: 1_250, connectionBytes: 8 * 1024 * 1024 },
);
for (const { name, run } of cases) void test(name, run);
