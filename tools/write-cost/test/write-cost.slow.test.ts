import type { ChildProcess } from "node:child_process";
import { once } from "node:events";
import { setTimeout as sleep } from "node:timers/promises";
import { expect, it, onTestFinished } from "vitest";
import { connect } from "../../../packages/extensions/store/src/index.js";
import { createRealCluster } from "../../suite/real-cluster.js";
import type { CountedStore, Report } from "../counted-node.js";
import { type Counts, payloadBytes } from "../counters.js";

/**
 * Every user pays for this work on every write. If a change exceeds a limit, remove other work from
 * the path instead of raising the limit. Two copies on each node are into the memory of
 * xxhash-wasm, which hashes the row and its history faster than JavaScript does in place.
 */
const limits: Record<"leader" | "follower", Counts> = {
  leader: { calls: 1_825, promises: 13, immediates: 3, copies: 11, stats: 2, rows: 3 },
  follower: { calls: 825, promises: 6, immediates: 0, copies: 6, stats: 2, rows: 3 },
};

const cluster = "counted";
const commands = 21;

async function startNodes() {
  const { members, fork, issueClient } = await createRealCluster({ cluster });
  const start = async (id: number) => {
    const script = new URL("../counted-node.ts", import.meta.url);
    // V8 may miss the calls of functions that it loads from the compile cache.
    const env = { ...process.env, NODE_COMPILE_CACHE: undefined };
    // With slow ticks, a busy machine causes no election before time stops.
    const node = await fork(script, id, { tickMs: 500 }, { env });
    await once(node, "message");
    return node;
  };
  const nodes = await Promise.all(members.map(({ id }) => start(id)));
  return { nodes, members, credentials: await issueClient() };
}

function readReport(node: ChildProcess, message = "report"): Promise<Report> {
  node.send(message);
  return once(node, "message").then(([report]) => report);
}

it("does no more work for one remote command than its budget allows", async () => {
  const { nodes, members, credentials } = await startNodes();
  const readReports = () => Promise.all(nodes.map((node) => readReport(node)));
  let leader = -1;
  for (; leader < 0; await sleep(200))
    leader = (await readReports()).findIndex(({ isLeader }) => isLeader);
  const addresses = [members[leader]?.address ?? ""];
  const client = connect<CountedStore>({ addresses, credentials, transport: "tcp" });
  onTestFinished(() => client.close());

  const samples: Record<keyof typeof limits, Counts[]> = { leader: [], follower: [] };
  for (let i = 0; i < commands; i++) {
    if (i === 1) await Promise.all(nodes.map((node) => readReport(node, "stop time")));
    const stored = nodes.map((node) => once(node, "message"));
    await client.commands.put({ key: `key-${i}`, value: new Uint8Array(payloadBytes).fill(7) });
    await Promise.all(stored);
    // The slower follower's acknowledgement may still be on its way.
    await sleep(10);
    for (const { isLeader, counts } of await readReports())
      samples[isLeader ? "leader" : "follower"].push(counts);
  }

  // The median ignores the first commands, and an unusual order of acknowledgements. The calls also
  // depend on the timing of I/O, which adds some to most commands on a busy machine, so they are
  // judged by their tenth percentile.
  for (const role of ["leader", "follower"] as const) {
    for (const kind of Object.keys(limits[role]) as (keyof Counts)[]) {
      const sorted = samples[role].map((counts) => counts[kind]).sort((a, b) => a - b);
      const count = sorted[Math.floor(sorted.length * (kind === "calls" ? 0.1 : 0.5))];
      expect.soft(count, `${kind} on the ${role}`).toBeLessThanOrEqual(limits[role][kind]);
      if (limits[role][kind] > 0) expect(count, `${kind} are counted`).toBeGreaterThan(0);
    }
  }
}, 120_000);
