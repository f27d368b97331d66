import type { ChildProcess } from "node:child_process";
import { on, once } from "node:events";
import { setTimeout as sleep } from "node:timers/promises";
import { createRealCluster } from "@octopii/test-helpers/real-cluster";
import { expect, it, onTestFinished } from "vitest";
import { connect } from "../../../packages/extensions/store/src/index.js";
import type { CountedStore, Report } from "../counted-node.js";
import { type Counts, payloadBytes, type Sample, takeAllocatedBytes } from "../counters.js";

/**
 * Every user pays for this work on every write. If a change exceeds a limit, remove other work from
 * the path instead of raising the limit. Two copies on each node are into the memory of
 * xxhash-wasm, which hashes the row and its history faster than JavaScript does in place.
 *
 * A node makes 9 more calls for each member's connection that it has accepted instead of dialed,
 * and which node dials is a race. Leave room for a leader that has accepted both.
 */
const limits: Record<"leader" | "follower", Counts & { calls: number }> = {
  leader: { calls: 1_885, promises: 13, immediates: 3, copies: 11, stats: 2, rows: 3 },
  follower: { calls: 860, promises: 6, immediates: 0, copies: 6, stats: 2, rows: 3 },
};

/**
 * The bytes that are allocated and left to the garbage collector, for each byte of a large value.
 * - Client: the encoded input, and the batch.
 * - Leader: the batch, the handler's input, the encoded row, and the log entry.
 * - Follower: the log entry.
 *
 * Each node adds the TLS records that contain the header of a frame. It frees the others at once.
 */
const allocationLimits = { client: 2.2, leader: 4.9, follower: 1.5 };

const packagesOnPath = ["store", "core", "raft", "raft-server", "walrus", "rpc", "transport-tcp"];
const cluster = "counted";
const commands = 21;
const maxRounds = 20;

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

function readReport<Reply = Report>(node: ChildProcess, message = "report"): Promise<Reply> {
  node.send(message);
  return once(node, "message").then(([report]) => report);
}

/** Writes 2 MiB of large values, and returns the bytes that each process allocated per byte. */
async function countAllocations(
  nodes: readonly ChildProcess[],
  put: (input: { key: string; value: Uint8Array }) => Promise<unknown>,
): Promise<number[]> {
  const value = new Uint8Array(64 * 1024).fill(7);
  const keys = Array.from({ length: 32 }, (_, at) => `large-${at}`);
  const stored = nodes.map((node) => receive(node, keys.length));
  await Promise.all([...keys.map((key) => put({ key, value })), ...stored]);
  const client = takeAllocatedBytes();
  const replies = nodes.map((node) => readReport<number>(node, "bytes"));
  const bytes = [client, ...(await Promise.all(replies))];
  return bytes.map((allocated) => allocated / (keys.length * value.length));
}

async function receive(node: ChildProcess, count: number): Promise<void> {
  let left = count;
  for await (const _ of on(node, "message")) if (--left === 0) return;
}

function getQuantile(values: number[], fraction: number): number {
  return values.toSorted((a, b) => a - b)[Math.floor(values.length * fraction)] as number;
}

/**
 * Returns the calls of a usual command. Nearly every command also does some occasional work,
 * such as splitting a page, or an extra Raft step after late I/O. No single command is therefore
 * typical, so each function is judged by its own 20th percentile.
 */
function countUsualCalls(samples: readonly Sample[]): number {
  const all = samples.map(({ callsByFunction }) => callsByFunction);
  let total = 0;
  for (const name of new Set(all.flatMap(Object.keys))) {
    const counts = all.map((calls) => calls[name] ?? 0);
    total += getQuantile(counts, 0.2);
  }
  return total;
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

  const samples: Record<keyof typeof limits, Sample[]> = { leader: [], follower: [] };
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

  // Calls are recognized by their file's path, so moving a package could hide all of its calls.
  for (const { packages } of await readReports())
    expect(packages, "counted packages").toEqual(expect.arrayContaining(packagesOnPath));

  // The median ignores the first commands, and an unusual order of acknowledgements.
  for (const role of ["leader", "follower"] as const) {
    const getMedian = (kind: keyof Counts): number =>
      getQuantile(
        samples[role].map((counts) => counts[kind]),
        0.5,
      );
    for (const kind of Object.keys(limits[role]) as (keyof Counts | "calls")[]) {
      const count = kind === "calls" ? countUsualCalls(samples[role]) : getMedian(kind);
      expect.soft(count, `${kind} on the ${role}`).toBeLessThanOrEqual(limits[role][kind]);
      if (limits[role][kind] > 0) expect(count, `${kind} are counted`).toBeGreaterThan(0);
    }
  }

  // Without its timers, a node could not recover if a burst stalled it.
  await Promise.all(nodes.map((node) => readReport(node, "resume time")));
  // The first rounds also allocate memory for the engine or the log, and so does periodic work. So
  // each process must stay within its limit in one round.
  const nodeRoles = nodes.map((_, at) => (at === leader ? "leader" : "follower"));
  const roles = ["client", ...nodeRoles] as const;
  let lowest = await countAllocations(nodes, client.commands.put);
  expect(Math.min(...lowest), "bytes are counted").toBeGreaterThan(1);
  const getExcess = () =>
    roles.flatMap((role, at) =>
      (lowest[at] as number) > allocationLimits[role] ? [{ role, bytes: lowest[at] }] : [],
    );
  for (let i = 0; i < maxRounds && getExcess().length > 0; i++) {
    const round = await countAllocations(nodes, client.commands.put);
    lowest = lowest.map((bytes, at) => Math.min(bytes, round[at] as number));
  }
  expect(getExcess()).toEqual([]);
}, 120_000);
