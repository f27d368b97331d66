/** Compares `auto` with `tcp` in busy clusters whose TCP fails. Run it with `runIsolated`. */
import { setTimeout as sleep } from "node:timers/promises";
import { createNetwork } from "../failover/network.ts";
import { createRow, type Row } from "../row.ts";
import { setFirewall } from "./firewall.ts";
import { type LoadCluster, withLoadCluster } from "./load-cluster.ts";
import type { TimedWrite } from "./load-node.ts";
import { listOutages, type Outage } from "./outages.ts";

const turnMs = 40;
/** How long the load runs before and after an outage. */
const [beforeMs, afterMs] = [3_000, 10_000];
const { hosts, close } = await createNetwork(6);

/** Returns the time at which TCP works again. */
async function interrupt({ verdict, durationMs }: Outage): Promise<number> {
  await sleep(beforeMs);
  for (const host of hosts) setFirewall(host, `ip protocol tcp ${verdict}`);
  await sleep(durationMs);
  for (const host of hosts) setFirewall(host, null);
  return Date.now();
}

/** Returns the time until a write succeeds that started after the outage and all failed writes. */
function getRecoveryMs(writes: readonly TimedWrite[], returnedAt: number): number {
  const served = writes.slice(writes.findLastIndex(({ hasFailed }) => hasFailed) + 1);
  const first = served.find(({ startedAt }) => startedAt >= returnedAt);
  return (first?.endedAt ?? Date.now()) - returnedAt;
}

async function compare(auto: LoadCluster, tcp: LoadCluster, outage: Outage): Promise<Row[]> {
  await Promise.all([auto, tcp].map(({ nodes }) => nodes[0].call("lead")));
  const interrupted = interrupt(outage);
  const measure = async ({ nodes }: LoadCluster) => {
    const loadMs = beforeMs + outage.durationMs + afterMs;
    const byNode = await Promise.all(nodes.slice(1).map((node) => node.call("timeWrites", loadMs)));
    const returnedAt = await interrupted;
    const all = byNode.flat();
    return {
      failedPercent: (100 * all.filter(({ hasFailed }) => hasFailed).length) / all.length,
      recoveryMs: Math.max(...byNode.map((writes) => getRecoveryMs(writes, returnedAt))),
    };
  };
  const [ours, peer] = await Promise.all([measure(auto), measure(tcp)]);
  return [
    createRow({
      name: `busy/${outage.name}-failed`,
      unit: "%",
      better: "less",
      samples: [ours.failedPercent],
      // A ratio to no failures has no meaning, so the peer's figure appears only in the goal.
      goal: peer.failedPercent + 3,
    }),
    createRow({
      name: `busy/${outage.name}-recovery`,
      unit: "ms",
      better: "less",
      samples: [ours.recoveryMs],
      peer: { name: "Octopii on TCP", value: peer.recoveryMs },
      goal: 5_000,
    }),
  ];
}

// The clusters run together, so that both have the same outage and compete for the CPU.
const rows: Row[] = [];
await withLoadCluster({ hosts: hosts.slice(0, 3) }, (auto) =>
  withLoadCluster({ hosts: hosts.slice(3), transport: "tcp" }, async (tcp) => {
    const nodes = [...auto.nodes, ...tcp.nodes];
    await Promise.all(nodes.map((node) => node.call("catchUp")));
    // A new cluster first records which code its members run.
    await sleep(1_500);
    await Promise.all(nodes.map((node) => node.call("slowDown", turnMs)));
    for (const outage of listOutages()) rows.push(...(await compare(auto, tcp, outage)));
  }),
);
close();
console.log(JSON.stringify(rows));
