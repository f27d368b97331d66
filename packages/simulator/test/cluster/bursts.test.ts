import { expect, it } from "vitest";
import { runCluster } from "../../src/index.js";

it.each([
  { where: "on a member", remoteClients: 0, burstMax: 1 },
  { where: "on a member", remoteClients: 0, burstMax: 4 },
  { where: "over the network", remoteClients: 1, burstMax: 4 },
])("a client $where has up to $burstMax operations under way at once", async ({ remoteClients, burstMax }) => {
  const plan = { nodes: 3, clients: 1, keys: 1, operations: 60, faults: [], changes: [], remoteClients, burstMax };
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
  expect({ failure, most }).toEqual({ failure: null, most: burstMax });
});
