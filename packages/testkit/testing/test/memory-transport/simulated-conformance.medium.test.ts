import { describe, expect, test } from "vitest";
import { createSimulation, type SimulationOptions, type World } from "../../src/index.ts";
import {
  rejectionReason,
  type TransportRequirements,
  testTransport,
} from "../../src/transport-conformance/index.ts";
import { createPeerFactory, identify } from "./peer-factory.ts";

const serverIdentity = { name: "server", cluster: "simulated", nodeId: 1 };
const clientIdentity = { name: "client", cluster: "simulated", nodeId: 2 };

const idleOptions = (idleTimeoutMs: number | null) =>
  idleTimeoutMs === null ? {} : { idleTimeoutMs };

/** Creates the suite in a simulated world, where long timeouts cost no real time. */
function suite(world: World, waitMs: number) {
  const factory = async ({ idleTimeoutMs }: TransportRequirements) => ({
    server: world.process("server", {
      identity: serverIdentity,
      identify,
      transport: idleOptions(idleTimeoutMs),
    }).transport,
    client: world.process("client", {
      identity: clientIdentity,
      identify,
      transport: idleOptions(idleTimeoutMs),
    }).transport,
    listenAddress: "server:0",
    unreachableAddress: "unreachable:1",
    rejectingPeer: {
      transport: world.process("rejecting", {
        identify: () => ({ accepted: false, reason: rejectionReason }),
      }).transport,
      listenAddress: "rejecting:0",
    },
    serverIdentity,
    clientIdentity,
    createPeer: createPeerFactory(
      "simulated",
      (host, identity) => world.process(host, { identity }).transport,
    ),
    cut: () => world.network.partition(["server"], ["client"]),
  });
  return testTransport("simulated", factory, {
    scheduler: world.scheduler(),
    waitMs,
    quietMs: waitMs / 4,
    connectTimeoutMs: 300,
    streamTotal: 1_250,
    connectionBytes: 5 * 1024 * 1024,
  });
}

/**
 * On the calm network `waitMs` is shorter than the transport's timers, so that a timer cannot
 * hide a missed wake-up.
 */
const conditions: Readonly<
  Record<string, Omit<SimulationOptions, "seed"> & { readonly waitMs: number }>
> = {
  calm: { waitMs: 1_000 },
  rough: {
    waitMs: 60_000,
    network: { minDelayMs: 1, meanDelayMs: 5, lossPerMillion: 50_000, duplicatePerMillion: 50_000 },
  },
};
const names = suite(createSimulation({ seed: 0 }), 1).map(({ name }) => name);

for (const [condition, { waitMs, ...options }] of Object.entries(conditions)) {
  describe(`in-memory transport conformance on a ${condition} simulated network`, () => {
    for (const [index, name] of names.entries()) {
      test(name, async () => {
        const world = createSimulation({ seed: `${condition}/${index}`, ...options });
        const run =
          suite(world, waitMs)[index]?.run ??
          (() => Promise.reject(new Error("the suite has changed")));
        // Each case has its own world, so leftover events do not affect other cases.
        await expect(world.runUntilSettled(run())).resolves.toBeUndefined();
      });
    }
  });
}
