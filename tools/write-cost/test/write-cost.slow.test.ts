import type { ChildProcess } from "node:child_process";
import { on, once } from "node:events";
import { setTimeout as sleep } from "node:timers/promises";
import { createRealCluster } from "@octopii/test-helpers/real-cluster";
import { expect, it, onTestFinished } from "vitest";
import * as core from "../../../packages/core/src/index.ts";
import { connect } from "../../../packages/extensions/store/src/index.ts";
import { createRows, defineCountedMachine } from "../counted-machine.ts";
import type { CountedStore, Report } from "../counted-node.ts";
import { type Counts, payloadBytes, type Sample, takeAllocatedBytes } from "../counters.ts";

type Limit = Counts & { calls: number };

/**
 * The I/O of one batch, whatever its size. The leader sends each follower the entries, and then the
 * commit index, which needs no response. Each node writes its log once.
 */
const logLimits = { wakeUps: 1, threadMessages: 0, stats: 2, timers: 0 };
const leaderIo = { ...logLimits, messages: 4, writes: 4 };
const followerIo = { ...logLimits, messages: 1, writes: 1 };
/** A call from another process adds one write for the requests, and one for the responses. */
const servingLeaderIo = { ...leaderIo, writes: 5 };
const callingFollowerIo = { ...followerIo, writes: 2 };

/**
 * Every user pays for this work on every write. If a change exceeds a limit, remove other work from
 * the path instead of raising the limit. Two copies on each node are into the memory of
 * xxhash-wasm, which hashes the row and its history faster than JavaScript does in place.
 *
 * A node makes 9 more calls for each member's connection that it has accepted instead of dialed,
 * and which node dials is a race. Leave room for a leader that has accepted both. In some runs,
 * the acknowledgements of nearly every command also take a further Raft step, which has 25 calls.
 */
const limits: Record<"leader" | "follower", Partial<Limit>> = {
  leader: { ...servingLeaderIo, calls: 1_940, promises: 13, immediates: 3, copies: 12, rows: 3 },
  follower: { ...followerIo, calls: 870, promises: 6, immediates: 0, copies: 6, rows: 3 },
};

/**
 * The same for a typed command with a row, by where it is called. The leader copies the value into
 * the entry, the WAL's frame, the memory of its checksum, and one write for each follower. A node
 * that is the caller adds three copies: CBOR's work area, its result, and the session's envelope.
 */
const typedLimits = {
  client: {
    leader: { ...servingLeaderIo, calls: 2_140, promises: 15, immediates: 3, copies: 4 },
    follower: { ...followerIo, calls: 1_000, promises: 6, immediates: 0, copies: 2 },
  },
  follower: {
    leader: { ...servingLeaderIo, calls: 2_290, promises: 15, immediates: 3, copies: 4 },
    follower: { ...callingFollowerIo, calls: 1_510, promises: 16, immediates: 1, copies: 7 },
  },
  leader: {
    leader: { ...leaderIo, calls: 2_140, promises: 11, immediates: 3, copies: 7 },
    follower: { ...followerIo, calls: 1_105, promises: 6, immediates: 0, copies: 2 },
  },
};

/**
 * The same for a batch of small commands. These nodes allocate more than usual, because they do
 * not optimize. The heap also depends on the release of Node.js, so it has a quarter to spare.
 */
const batchCommands = 64;
const batchLimits = {
  client: {
    leader: { ...servingLeaderIo, calls: 68_000, promises: 582, heapKiB: 3_350 },
    follower: { ...followerIo, calls: 27_000, promises: 6, heapKiB: 790 },
  },
  follower: {
    leader: { ...servingLeaderIo, calls: 73_000, promises: 582, heapKiB: 3_450 },
    follower: { ...callingFollowerIo, calls: 51_500, promises: 646, heapKiB: 2_050 },
  },
  leader: {
    leader: { ...leaderIo, calls: 71_000, promises: 326, heapKiB: 3_350 },
    follower: { ...followerIo, calls: 30_000, promises: 6, heapKiB: 820 },
  },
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

async function startNodes(isTyped: boolean) {
  const { members, fork, issueClient } = await createRealCluster({ cluster });
  const start = async (id: number) => {
    const script = new URL("../counted-node.ts", import.meta.url);
    // V8 may miss the calls of functions that it loads from the compile cache.
    const env = { ...process.env, NODE_COMPILE_CACHE: undefined };
    // Inlined calls can be missed too, and a busy machine optimizes later.
    const execArgv = ["--no-opt", "--no-maglev"];
    // V8 sizes the young generation by the machine's memory. In a small one, most batches would
    // include a collection, which hides what they allocate.
    if (isTyped) execArgv.push("--min-semi-space-size=64", "--max-semi-space-size=64");
    // With slow ticks, a busy machine causes no election before time stops.
    const node = await fork(script, id, { tickMs: 500, isTyped }, { env, execArgv });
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

const readReports = (nodes: readonly ChildProcess[]): Promise<Report[]> =>
  Promise.all(nodes.map((node) => readReport(node)));

async function findLeader(nodes: readonly ChildProcess[]): Promise<number> {
  for (; ; await sleep(200)) {
    const leader = (await readReports(nodes)).findIndex(({ isLeader }) => isLeader);
    if (leader >= 0) return leader;
  }
}

/** Runs commands one at a time, and returns the samples of each node. Leaves the time stopped. */
async function sampleCommands(
  nodes: readonly ChildProcess[],
  put: (key: string) => unknown,
): Promise<Sample[][]> {
  const samples = nodes.map((): Sample[] => []);
  for (let i = 0; i < commands; i++) {
    if (i === 1) await Promise.all(nodes.map((node) => readReport(node, "stop time")));
    const stored = nodes.map((node) => once(node, "message"));
    await put(`key-${i}`);
    await Promise.all(stored);
    // The slower follower's acknowledgement may still be on its way.
    await sleep(10);
    for (const [at, { counts }] of (await readReports(nodes)).entries()) samples[at]?.push(counts);
  }
  return samples;
}

/**
 * Periodic work, the first commands and unusual orders of acknowledgements can add to half of the
 * samples, so a count is judged by its 20th percentile. The heap errs the other way.
 */
function expectWithin(limit: Partial<Limit>, samples: readonly Sample[], role: string): void {
  for (const [kind, max] of Object.entries(limit) as [keyof Limit, number][]) {
    const values = kind === "calls" ? [countUsualCalls(samples)] : samples.map((one) => one[kind]);
    const median = getQuantile(values, 0.5);
    const count = kind === "heapKiB" ? median : getQuantile(values, 0.2);
    expect.soft(count, `${kind} on the ${role}`).toBeLessThanOrEqual(max);
    // A limit of 1 on other work allows for an occasional turn, but the I/O always happens.
    if (max > (kind in followerIo ? 0 : 1))
      expect(median, `${kind} are counted`).toBeGreaterThan(0);
  }
}

it("does no more work for one typed command, or for a batch, than its budget allows", async () => {
  const { nodes, members, credentials } = await startNodes(true);
  const leader = await findLeader(nodes);
  const follower = (leader + 1) % nodes.length;
  const addresses = [members[leader]?.address ?? ""];
  const client = await core.connect({ addresses, credentials, transport: "tcp" });
  onTestFinished(() => client.close());
  const calls = defineCountedMachine(core).client(client);
  const callers = {
    client: (key: string, count: number) =>
      Promise.all(createRows(key, count).map((row) => calls.put(row))),
    follower: (key: string, count: number) => nodes[follower]?.send(`put ${key} ${count}`),
    leader: (key: string, count: number) => nodes[leader]?.send(`put ${key} ${count}`),
  };
  for (const [count, budgets] of [
    [1, typedLimits],
    [batchCommands, batchLimits],
  ] as const)
    for (const caller of ["client", "follower", "leader"] as const) {
      const put = (key: string) => callers[caller](`${caller}-${count}-${key}`, count);
      const samples = await sampleCommands(nodes, put);
      for (const [role, at] of [
        ["leader", leader],
        ["follower", follower],
      ] as const) {
        const title = `${role}, for ${count} from the ${caller}`;
        expectWithin(budgets[caller][role], samples[at] ?? [], title);
      }
    }
}, 120_000);

it("does no more work for one remote command than its budget allows", async () => {
  const { nodes, members, credentials } = await startNodes(false);
  const leader = await findLeader(nodes);
  const addresses = [members[leader]?.address ?? ""];
  const client = connect<CountedStore>({ addresses, credentials, transport: "tcp" });
  onTestFinished(() => client.close());
  const samples = await sampleCommands(nodes, (key) =>
    client.commands.put({ key, value: new Uint8Array(payloadBytes).fill(7) }),
  );

  // Calls are recognized by their file's path, so moving a package could hide all of its calls.
  for (const { packages } of await readReports(nodes))
    expect(packages, "counted packages").toEqual(expect.arrayContaining(packagesOnPath));
  expectWithin(limits.leader, samples[leader] ?? [], "leader");
  expectWithin(limits.follower, samples.filter((_, at) => at !== leader).flat(), "follower");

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
