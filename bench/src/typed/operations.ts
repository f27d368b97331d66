import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { type Client, connect } from "@octopii/core";
import { stopAll } from "../cluster/cluster.ts";
import { createProbedProcess, findLeader, type ProbedMember } from "../cluster/probed-member.ts";
import { callRepeatedly, countFailures } from "../load/load-cluster.ts";
import { time, waitFor } from "../load/timing.ts";
import { createRow, type Row } from "../row.ts";
import { planCluster } from "../store/cluster.ts";
import { shopMachine } from "./shop.ts";
import type { ShopProbes } from "./shop-node.ts";

type ShopNode = ProbedMember<ShopProbes>;

interface ShopCluster {
  readonly directory: string;
  readonly voters: readonly ShopNode[];
  /** Has not started yet. */
  readonly joining: ShopNode;
  readonly client: Client;
}

const callIntervalMs = 2;
const maxBlockMs = 200;
/** 1.3 times the heap of the same rows in a native Map. */
const maxRowBytes = 310;

const createLimitRow = (name: string, value: number, unit: string, goal: number): Row =>
  createRow({ name: `typed/${name}`, unit, better: "less", samples: [value], goal });

/** Measures the heap of `count` rows, and whether routine operations disturb their cluster. */
export async function measureOperations(directory: string, count: number): Promise<Row[]> {
  const plan = await planCluster({ directory, size: 4 }, "admin");
  const members = plan.nodes[0]?.members.slice(0, 3);
  const nodes = await Promise.all(
    plan.nodes.map((options) => {
      const membership = options.id === 4 ? { join: true } : { members };
      return createProbedProcess<ShopProbes>(
        "../typed/shop-node.ts",
        { ...options, ...membership },
        options.directory,
      );
    }),
  );
  const voters = nodes.slice(0, 3);
  let client: Client | undefined;
  try {
    for (const voter of voters) voter.start();
    const heap = await fill(voters, count);
    client = await connect({ ...plan.client, addresses: plan.client.addresses.slice(0, 3) });
    const joining = nodes[3] as ShopNode;
    return [heap, ...(await runUnderLoad({ directory, voters, joining, client }, count))];
  } finally {
    await client?.close();
    await stopAll(nodes, "SIGTERM");
  }
}

/** Adds the rows. Returns the largest growth of a node's heap, per row. */
async function fill(voters: readonly ShopNode[], count: number): Promise<Row> {
  const measureHeaps = () => Promise.all(voters.map((node) => node.call("measureHeapBytes")));
  const leader = await findLeader(voters);
  const before = await measureHeaps();
  await leader.call("fill", { command: "addUsers", count });
  for (const voter of voters) await waitForCatchUp(voter, leader, count);
  const growths = (await measureHeaps()).map((bytes, at) => bytes - (before[at] as number));
  return createLimitRow("heap-per-row", Math.max(...growths) / count, "bytes", maxRowBytes);
}

async function waitForCatchUp(node: ShopNode, leader: ShopNode, count: number): Promise<void> {
  const { commitIndex } = await leader.call("status");
  await waitFor(async () => (await node.call("status")).appliedIndex >= commitIndex);
  const found = await node.call("countUsers");
  if (found !== count) throw new Error(`A node has ${found} rows; expected ${count}.`);
}

function listOperations(
  { directory, voters, joining, client }: ShopCluster,
  leader: ShopNode,
  count: number,
): Record<string, () => Promise<unknown>> {
  const follower = voters.find((voter) => voter !== leader) as ShopNode;
  return {
    snapshot: () => Promise.all(voters.map((voter) => voter.call("snapshot"))),
    backup: () => leader.call("backup", join(directory, "backup")),
    async "follower-restart"() {
      await follower.stop("SIGKILL");
      follower.start();
      await follower.waitUntilServing();
      await waitForCatchUp(follower, leader, count);
    },
    async "new-member"() {
      const slow = { timeoutMs: 120_000 };
      // The leader's short log is still complete, so it would otherwise send no snapshot.
      await client.purgeLogAt((await leader.call("status")).address, slow);
      joining.start();
      await joining.waitUntilServing();
      const { id, address } = await joining.call("status");
      await client.addVoter(id, address, slow);
      await waitForCatchUp(joining, leader, count);
    },
  };
}

async function runUnderLoad(cluster: ShopCluster, count: number): Promise<Row[]> {
  const findMax = async (read: (node: ShopNode) => Promise<number>): Promise<number> => {
    const running = [...cluster.voters, cluster.joining].filter((node) => node.isRunning);
    return Math.max(...(await Promise.all(running.map(read))));
  };
  const readTerm = () => findMax(async (node) => (await node.call("status")).term);
  const takeLongestBlockMs = () => findMax((node) => node.call("takeLongestBlockMs"));
  const shop = shopMachine.client(cluster.client);
  const stop = callRepeatedly(() => shop.visit(Math.floor(Math.random() * count)), callIntervalMs);
  await sleep(3_000);
  const operations = listOperations(cluster, await findLeader(cluster.voters), count);
  const firstTerm = await readTerm();
  // Discard the blocks of the fill, and of the garbage collection that measured the heap.
  await takeLongestBlockMs();
  const rows: Row[] = [];
  for (const [name, operate] of Object.entries(operations)) {
    const ms = await time(operate);
    console.error(`typed: ${name} took ${Math.round(ms)} ms`);
    // An election that the operation caused can start up to two election timeouts later.
    await sleep(2_000);
    const blockMs = await takeLongestBlockMs();
    rows.push(createLimitRow(`longest-block-${name}`, blockMs, "ms", maxBlockMs));
  }
  const calls = await stop();
  if (countFailures(calls) > 0 || (await readTerm()) > firstTerm)
    for (const voter of cluster.voters) console.error(voter.readLog());
  const slowestMs = calls.reduce((max, { ms }) => Math.max(max, ms), 0);
  console.error(`typed: the slowest of ${calls.length} calls took ${Math.round(slowestMs)} ms`);
  return [
    ...rows,
    createLimitRow("elections", (await readTerm()) - firstTerm, "elections", 0),
    createLimitRow("failed-calls", countFailures(calls), "calls", 0),
  ];
}
