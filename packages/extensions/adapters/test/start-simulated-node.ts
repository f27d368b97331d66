import { defineStore } from "@octopii/store";
import { defaultTiming } from "@octopii/test-helpers/simulated-cluster";
import { startCluster } from "@octopii/test-helpers/simulated-store-cluster";
import { adapters } from "../src/index.js";

const application = defineStore({
  name: "application",
  include: [adapters()],
  queries: { countRows: ({ db }) => db.adapterRows.count(), revision: ({ revision }) => revision },
});

/** Starts one node in a simulated world, whose clock is years away from the real one. */
export async function startSimulatedNode(limits: { maxDataBytes?: number } = {}) {
  const cluster = await startCluster(application, {
    size: 1,
    options: { ...defaultTiming, ...limits },
    simulation: { startWallTime: Date.UTC(2050, 0, 1) },
  });
  return { ...cluster, node: cluster.node(1) };
}
