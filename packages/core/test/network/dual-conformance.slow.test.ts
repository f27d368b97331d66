import { type AddressInfo, createServer } from "node:net";
import { readCertificate } from "@octopii/certificates";
import type { Scheduler, Transport } from "@octopii/interfaces";
import { systemScheduler } from "@octopii/system";
import { testTransportArguments } from "@octopii/test-helpers/transport-arguments";
import {
  createRelayedTransport,
  rejectionReason,
  testTransport,
} from "@octopii/testing/transport-conformance";
import { createQuicTransport } from "@octopii/transport-quic";
import { afterAll, beforeAll, describe, it } from "vitest";
import { preparePeers } from "../../../internal/transport-common/test/support/peer-factory.ts";
import { steadyTime } from "../../../internal/transport-common/test/support/stalls.ts";
import { createTransport } from "../../src/index.ts";
import { authority, createDual, issue, loadMissingEngine } from "../support/dual.ts";

const [node, member, client] = await Promise.all([issue(1), issue(2), issue("ada")]);
const createPeerFactory = await preparePeers({ name: "reef", authority });
const limits = { maxIncomingStreams: 500, connectionWindowBytes: 2 * 1024 * 1024 };
const rejectAll = () => ({ accepted: false as const, reason: rejectionReason });

// Accepts connections and never responds.
const mute = createServer((socket) => socket.on("error", () => undefined).resume());
beforeAll(() => new Promise<void>((resolve) => void mute.listen(0, "127.0.0.1", resolve)));
afterAll(() => void mute.close());

/** Scales the timers of the race, so that its winner is certain and known without delay. */
const scaleTimers = (factor: number): Scheduler => ({
  nextTurn: (callback) => systemScheduler.nextTurn(callback),
  setTimer: (delayMs, callback) => systemScheduler.setTimer(delayMs * factor, callback),
});

describe.each(["QUIC", "TCP"])("the transport contract if %s wins", (winner) => {
  const cases = testTransport(
    "auto",
    async ({ idleTimeoutMs }) => {
      const options = { ...limits, ...(idleTimeoutMs !== null && { idleTimeoutMs }) };
      // The relay that cuts a connection carries only TCP.
      const isTcp = winner === "TCP" || idleTimeoutMs !== null;
      const dialing = { scheduler: scaleTimers(isTcp ? 0 : 100) };
      const listening = { ...dialing, ...(isTcp && { loadEngine: loadMissingEngine }) };
      const server: Transport = createDual({ ...options, credentials: node }, listening);
      const fixture = {
        server,
        client: createDual({ ...options, credentials: isTcp ? client : member }, dialing),
        listenAddress: "127.0.0.1:0",
        unreachableAddress: `127.0.0.1:${(mute.address() as AddressInfo).port}`,
        rejectingPeer: {
          transport: createDual({ credentials: node, identify: rejectAll }, listening),
          listenAddress: "127.0.0.1:0",
        },
        createPeer: createPeerFactory((own) =>
          // A client never races two protocols.
          isTcp || readCertificate(own.credentials.certificate).nodeId !== null
            ? createDual(own, listening)
            : createQuicTransport(own),
        ),
        serverIdentity: { name: "n1", cluster: "reef", nodeId: 1 },
        clientIdentity: isTcp
          ? { name: "ada", cluster: "reef", nodeId: null, role: "read-write" as const }
          : { name: "n2", cluster: "reef", nodeId: 2 },
      };
      if (idleTimeoutMs === null) return fixture;
      const { transport, cut, dispose } = createRelayedTransport(server);
      return { ...fixture, server: transport, cut, dispose };
    },
    { scheduler: steadyTime.scheduler, streamTotal: 1_250, connectionBytes: 8 * 1024 * 1024 },
  );
  for (const { name, run } of cases) it(name, run);
});

describe("argument checks", () => {
  const create = (dependencies: never) => createTransport({ credentials: node }, dependencies);
  for (const { name, run } of testTransportArguments(create)) it(name, run);
});
