import { setTimeout as sleep } from "node:timers/promises";
import { readSettings } from "../cluster/settings.ts";
import { createRow, expectNone, type Row } from "../row.ts";
import { type LoadSettings, withLoadCluster } from "./load-cluster.ts";

const turnMs = 40;
/** Node.js reads 32 datagrams in a turn. Loopback's large datagrams would hide that limit. */
const udpPayloadBytes = 1_200;

/** Returns the median latency of the slower follower. */
function measureWrites(settings: LoadSettings): Promise<number> {
  // A backlog needs longer than a call's timeout to cause failures.
  const { roundMs } = readSettings({ roundMs: 20_000 });
  const transport = settings.transport ?? "auto";
  console.error(`busy: followers on ${transport}`);
  return withLoadCluster(settings, async ({ nodes }) => {
    await Promise.all(nodes.map((node) => node.call("catchUp")));
    // A new cluster first records which code its members run.
    await sleep(1_500);
    await Promise.all(nodes.map((node) => node.call("slowDown", turnMs)));
    const followers = nodes.slice(1);
    const results = await Promise.all(followers.map((node) => node.call("saveDocuments", roundMs)));
    for (const { failures } of results)
      expectNone(failures, `writes of a busy follower failed on ${transport}`);
    return Math.max(...results.map(({ p50Ms }) => p50Ms));
  });
}

/** Measures writes from both followers, while every node's process is busy with other work. */
export async function measureBusyFollowers(): Promise<Row[]> {
  const tcp = await measureWrites({ transport: "tcp" });
  const auto = await measureWrites({ udpPayloadBytes });
  const quic = await measureWrites({ transport: "quic", udpPayloadBytes });
  return Object.entries({ auto, quic }).map(([transport, ms]) =>
    createRow({
      name: `busy/follower-writes-${transport}`,
      unit: "ms",
      better: "less",
      samples: [ms],
      peer: { name: "Octopii on TCP", value: tcp },
      goalRatio: 1.25,
    }),
  );
}
