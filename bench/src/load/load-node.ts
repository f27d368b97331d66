/** A node of {@link loadStore}. Its argument is its options, and its parent calls its probes. */
import { setTimeout as sleep } from "node:timers/promises";
import { startNode } from "@octopii/store";
import { type RoundResult, runRound } from "../cluster/load.ts";
import { type ExcessLoad, sendExcess } from "./excess-load.ts";
import { block, loadStore } from "./load-store.ts";
import { sendInBatches } from "./timing.ts";

const options = JSON.parse(process.argv[2] as string);
const starting = startNode(loadStore, options);
const slow = { timeoutMs: 900_000 };

/** Writes the keys below `count`, a few pages at a time. */
async function fill(count: number): Promise<void> {
  const { commands } = await starting;
  await sendInBatches({ count, size: 200, inFlight: 4 }, (from, to) =>
    commands.put(
      Array.from({ length: to - from }, (_, at) => from + at),
      slow,
    ),
  );
}

/** Writes 100 documents of 4 KiB a second, without waiting for the earlier ones. */
async function saveDocuments(durationMs: number): Promise<RoundResult> {
  const { commands } = await starting;
  const document = crypto.getRandomValues(new Uint8Array(4_096));
  const round = { inFlight: 1, ratePerSecond: 100, durationMs };
  return runRound(round, (index) => commands.save({ key: index % 100, document }));
}

/** The times are those of `Date.now()`, so that another process can compare them with its own. */
export interface TimedWrite {
  readonly startedAt: number;
  readonly endedAt: number;
  readonly hasFailed: boolean;
}

/** Writes 200 documents of 4 KiB a second. From two nodes, that exceeds what QUIC carries. */
async function timeWrites(durationMs: number): Promise<TimedWrite[]> {
  const { commands } = await starting;
  const document = crypto.getRandomValues(new Uint8Array(4_096));
  const write = async (key: number): Promise<TimedWrite> => {
    const startedAt = Date.now();
    const [{ status }] = await Promise.allSettled([commands.save({ key, document })]);
    return { startedAt, endedAt: Date.now(), hasFailed: status === "rejected" };
  };
  const intervalMs = 5;
  const writes: Promise<TimedWrite>[] = [];
  for (const start = Date.now(); Date.now() < start + durationMs; await sleep(intervalMs))
    while (start + writes.length * intervalMs < Date.now()) writes.push(write(writes.length % 100));
  return Promise.all(writes);
}

const probes = {
  status: async () => (await starting).cluster.status(),
  fill,
  saveDocuments,
  timeWrites,
  snapshot: async () => void (await (await starting).cluster.snapshot(slow)),
  /** Resolves once the node has applied everything that is committed now. */
  catchUp: async () => void (await (await starting).queries.has(0, slow)),
  async lead() {
    const node = await starting;
    // A transfer fails until the node has caught up.
    for (; !node.isExecuting; await sleep(100))
      await node.cluster.transferLeadership(options.id).catch(() => undefined);
  },
  /** Makes each turn of the event loop take `ms`. */
  slowDown: async (ms: number) => void setInterval(block, 0, ms),
  work: async () => void (await starting).jobs.startWorker(loadStore, { concurrency: 10 }),
  sendExcess: async (excess: ExcessLoad) => sendExcess(await starting, excess),
};
export type Probes = typeof probes;

process.on("message", ({ id, name, input }: { id: number; name: keyof Probes; input: never }) => {
  probes[name](input).then(
    (result) => process.send?.({ id, result }),
    (error: unknown) => process.send?.({ id, error: String(error) }),
  );
});
process.once("disconnect", () => process.kill(process.pid, "SIGKILL"));
