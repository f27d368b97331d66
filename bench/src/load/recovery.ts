/** Measures how long writes pause after a firewall changes. Run it with `runIsolated`. */
import { setTimeout as sleep } from "node:timers/promises";
import type { Host } from "../cluster/cluster.ts";
import { createNetwork } from "../failover/network.ts";
import { createRow, type Row } from "../row.ts";
import { readSize } from "../store/cluster.ts";
import { setFirewall } from "./firewall.ts";
import { callRepeatedly, type LoadCluster, withLoadCluster } from "./load-cluster.ts";
import { time } from "./timing.ts";

const rounds = readSize("OCTOPII_BENCH_ROUNDS", 5);
const { hosts, close } = await createNetwork();

/**
 * Returns the time of the slowest write that starts within 3 s after `change`. The first ones may
 * succeed, because the members use two connections.
 */
async function measurePause({ client }: LoadCluster, change: () => void): Promise<number> {
  const write = () => client.commands.put([0], { timeoutMs: 60_000 });
  const stop = callRepeatedly(write, 100);
  await sleep(1_500);
  change();
  let slowestMs = 0;
  for (const endAt = performance.now() + 3_000; performance.now() < endAt; await sleep(10))
    slowestMs = Math.max(slowestMs, await time(write));
  await stop();
  return slowestMs;
}

async function measureDeafLeader(cluster: LoadCluster): Promise<number[]> {
  const samples: number[] = [];
  for (let round = 0; round < rounds; round++) {
    await cluster.nodes[0].call("lead");
    samples.push(
      await measurePause(cluster, () => setFirewall(hosts[0] as Host, "iifname eth0 drop")),
    );
    setFirewall(hosts[0] as Host, null);
  }
  return samples;
}

/** Blocks a protocol between the nodes. */
const block = (cluster: LoadCluster, protocol: string): Promise<number> =>
  measurePause(cluster, () => {
    for (const host of hosts)
      setFirewall(host, `ip saddr 10.0.0.1-10.0.0.3 ip protocol ${protocol} drop`);
  });

/** Blocks TCP after enough writes that the members send their appends over it. */
async function blockBulkTraffic(cluster: LoadCluster): Promise<number> {
  for (let done = 0; done < 600; done++) await cluster.client.commands.put([0]);
  const ms = await block(cluster, "tcp");
  for (const host of hosts) setFirewall(host, null);
  return ms;
}

const bulk = await withLoadCluster({ hosts }, blockBulkTraffic);
const tcp = await withLoadCluster({ transport: "tcp", hosts }, measureDeafLeader);
const pause = { unit: "ms", better: "less" } as const;
const rows = await withLoadCluster(
  { hosts },
  async (cluster): Promise<Row[]> => [
    createRow({
      name: "busy/firewall-leader-cannot-receive",
      ...pause,
      samples: await measureDeafLeader(cluster),
      peer: { name: "Octopii on TCP", samples: tcp },
      // The election timeout is random.
      goalRatio: 1.25,
    }),
    createRow({
      name: "busy/firewall-tcp-blocked-under-load",
      ...pause,
      samples: [bulk],
      goal: 2_000,
    }),
    createRow({
      name: "busy/firewall-udp-blocked",
      ...pause,
      samples: [await block(cluster, "udp")],
      goal: 3_000,
    }),
    createRow({
      name: "busy/firewall-then-tcp-blocked",
      ...pause,
      samples: [await block(cluster, "tcp")],
      goal: 3_000,
    }),
  ],
);
close();
console.log(JSON.stringify(rows));
