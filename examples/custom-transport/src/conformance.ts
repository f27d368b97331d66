/** Runs the transport conformance suite: `pnpm conformance`. */
import { type AddressInfo, createServer } from "node:net";
import { after, test } from "node:test";
import type { Scheduler } from "@octopii/interfaces";
import {
  createRelayedTransport,
  rejectionReason,
  testTransport,
} from "@octopii/testing/transport-conformance";
import { createInsecureTransport } from "./insecure-transport.js";

const identity = (nodeId: number) => ({ name: `node-${nodeId}`, cluster: "demo", nodeId });
const scheduler: Scheduler = {
  setTimer: (delayMs, callback) => {
    const timer = setTimeout(callback, delayMs);
    return { cancel: () => clearTimeout(timer) };
  },
  nextTurn: setImmediate,
};

// A server that accepts connections and never responds.
const mute = createServer((socket) => void socket.on("error", () => undefined).resume());
await new Promise<void>((resolve) => void mute.listen(0, "127.0.0.1", resolve));
after(() => void mute.close());

const cases = testTransport(
  "insecure",
  async ({ idleTimeoutMs }) => {
    const timeouts = idleTimeoutMs === null ? {} : { idleTimeoutMs };
    const server = createInsecureTransport({ identity: identity(1), ...timeouts });
    const fixture = {
      server,
      client: createInsecureTransport({ identity: identity(2), ...timeouts }),
      listenAddress: "127.0.0.1:0",
      unreachableAddress: `127.0.0.1:${(mute.address() as AddressInfo).port}`,
      rejectingPeer: {
        transport: createInsecureTransport({
          identity: identity(3),
          insecureIdentify: () => ({ accepted: false, reason: rejectionReason }),
        }),
        listenAddress: "127.0.0.1:0",
      },
      serverIdentity: identity(1),
      clientIdentity: identity(2),
    };
    if (idleTimeoutMs === null) return fixture;
    // The idle timeout test needs a way to cut the network between the two.
    const { transport, cut, dispose } = createRelayedTransport(server);
    return { ...fixture, server: transport, cut, dispose };
  },
  { scheduler },
);
for (const { name, run } of cases) void test(name, run);
