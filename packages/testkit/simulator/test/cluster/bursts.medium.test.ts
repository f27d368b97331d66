import { expect, it } from "vitest";
import { runCluster } from "../../../../../tools/sim/run-cluster.ts";

it.each([
  { where: "on a member", remoteClients: 0, maxBurst: 1 },
  { where: "on a member", remoteClients: 0, maxBurst: 4 },
  { where: "over the network", remoteClients: 1, maxBurst: 4 },
])(
  "keeps up to $maxBurst operations in flight for a client $where",
  async ({ remoteClients, maxBurst }) => {
    const plan = {
      nodes: 3,
      clients: 1,
      keys: 1,
      operations: 60,
      faults: [],
      changes: [],
      remoteClients,
      maxBurst,
    };
    let open = 0;
    let most = 0;
    const { failure } = await runCluster({
      seed: 1,
      plan,
      onHistory: (events) => {
        for (const { type } of events) {
          open += type === "invoke" ? 1 : -1;
          most = Math.max(most, open);
        }
      },
    });
    expect({ failure, most }).toEqual({ failure: null, most: maxBurst });
  },
);
