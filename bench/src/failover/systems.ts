import type { Cluster, ClusterOptions, Member } from "../cluster/cluster.ts";

import { type Etcd, startEtcdCluster } from "../cluster/etcd-cluster.ts";
import { startOctopiiCluster } from "../cluster/octopii-cluster.ts";
import { getScriptCommand } from "../cluster/probed-member.ts";
import { waitFor } from "../load/timing.ts";
import { maxWaitMs, Writer } from "./writer.ts";

type Api = "store" | "typed";

/** An API of Octopii, or the programs of etcd. */
export type SystemChoice = Api | Etcd;

/** A running cluster, with the parts that differ between Octopii and etcd. */
export interface System {
  readonly cluster: Cluster;
  /** The command line of a sequential client that knows all members. */
  readonly clientCommand: readonly string[];
  /** Waits until `member` has applied a write that was committed after this call. */
  waitForMember(member: Member): Promise<void>;
}

export function startSystem(choice: SystemChoice, options: ClusterOptions): Promise<System> {
  return typeof choice === "string" ? startOctopii(choice, options) : startEtcd(choice, options);
}

async function startOctopii(api: Api, options: ClusterOptions): Promise<System> {
  const script = api === "typed" ? "typed/items-node.ts" : undefined;
  const cluster = await startOctopiiCluster({ ...options, script });
  const connectOptions = JSON.stringify(cluster.connectOptions);
  return {
    cluster,
    clientCommand: getScriptCommand(
      "../failover/client.ts",
      `failover-${api}-client`,
      api,
      connectOptions,
    ),
    waitForMember: async (member) => {
      const others = await cluster.readStatuses(cluster.members.filter((one) => one !== member));
      const committed = Math.max(...others.map((status) => status?.commitIndex ?? 0));
      await waitFor(
        async () => ((await cluster.readStatuses([member]))[0]?.appliedIndex ?? 0) > committed,
        maxWaitMs,
        () => `A member did not catch up. Its log ends with:\n${member.readLog()}`,
      );
    },
  };
}

async function startEtcd(etcd: Etcd, options: ClusterOptions): Promise<System> {
  const cluster = await startEtcdCluster(etcd, options);
  return {
    cluster,
    clientCommand: cluster.getClientCommand("sequential"),
    // An etcd member responds to a write after it has applied the write itself.
    waitForMember: async ({ address }) => {
      const probe = new Writer([etcd.client, "sequential", options.directory, address]);
      try {
        await probe.waitForWrites(1);
      } finally {
        probe.close();
      }
    },
  };
}
