import { join } from "node:path";
import type { Cluster, ClusterOptions, Member } from "../cluster/cluster.js";
import { getScriptCommand } from "../cluster/contenders.js";
import { type Etcd, startEtcdCluster } from "../cluster/etcd-cluster.js";
import { startOctopiiCluster } from "../cluster/octopii-cluster.js";
import { Writer, waitUntil } from "./writer.js";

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
  const getCommand = (home: string) => getScriptCommand("typed/items-node.ts", home);
  const cluster = await startOctopiiCluster({ ...options, ...(api === "typed" && { getCommand }) });
  const client = [process.execPath, "--import", "tsx", join(import.meta.dirname, "client.ts")];
  const addresses = cluster.members.map(({ address }) => address);
  return {
    cluster,
    clientCommand: [...client, api, cluster.clientCertificates, ...addresses],
    waitForMember: async (member) => {
      const others = await cluster.readStatuses(cluster.members.filter((one) => one !== member));
      const committed = Math.max(...others.map((status) => status?.commitIndex ?? 0));
      await waitUntil(
        async () => ((await cluster.readStatuses([member]))[0]?.appliedIndex ?? 0) > committed,
        () => `${member.address} did not catch up. Its log ends with:\n${member.readLog()}`,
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
