import { setTimeout as sleep } from "node:timers/promises";
import { readSettings } from "../cluster/settings.ts";
import { createRow, expectNone, type Row } from "../row.ts";
import type { LoadCluster } from "./load-cluster.ts";
import { time } from "./timing.ts";

async function sendBurst({ client }: LoadCluster, occasion: string): Promise<void> {
  const calls = Array.from({ length: 3_000 }, (_, key) => client.commands.put([key]));
  const failed = (await Promise.allSettled(calls)).filter((call) => call.status === "rejected");
  expectNone(failed.length, `commands failed ${occasion} (${failed[0]?.reason})`);
}

/** Times a burst of commands that the client must repeat, because the leader is killed. */
export async function measureFailoverBurst(cluster: LoadCluster): Promise<Row[]> {
  const [leader] = cluster.nodes;
  const { rounds } = readSettings({ rounds: 3 });
  const samples: number[] = [];
  const peer = { name: "Octopii without a failover", samples: [] as number[] };
  for (let round = 0; round < rounds; round++) {
    if (round > 0) leader.start();
    await leader.call("lead");
    await sendBurst(cluster, "in the warm-up");
    peer.samples.push(await time(() => sendBurst(cluster, "without a failover")));
    // A busy leader may have handed over.
    await leader.call("lead");
    await cluster.client.commands.echo(0);
    // The leader is paused first, so that it completes none of the commands.
    process.kill(leader.pid, "SIGSTOP");
    const burst = sendBurst(cluster, "across a failover");
    // A paused process acknowledges nothing, so no event shows that the commands have arrived.
    await sleep(250);
    samples.push(await time(() => Promise.all([leader.stop("SIGKILL"), burst])));
  }
  const name = "busy/failover-under-a-burst";
  return [createRow({ name, unit: "ms", better: "less", samples, peer, goalRatio: 6 })];
}
