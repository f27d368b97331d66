/** A node of {@link loadStore}. Its argument is its options, and its parent calls its probes. */
import { setTimeout as sleep } from "node:timers/promises";
import { createCoordinator, type Lock } from "@octopii/coordination";
import { startNode } from "@octopii/store";
import { lmdbEngine } from "@octopii/store-lmdb";
import { type ExcessLoad, sendExcess } from "./excess-load.js";
import { block, loadStore } from "./load-store.js";

const { engine, ...options } = JSON.parse(process.argv[2] as string);
const starting = startNode(loadStore, {
  ...options,
  ...(engine === "lmdb" && { engine: lmdbEngine() }),
});
const slow = { timeoutMs: 900_000 };
const pageRows = 200;
let load: NodeJS.Timeout | undefined;
let lock: Lock | undefined;

/** Calls `command` for the keys below `count` that `isChosen` accepts, a few pages at a time. */
async function inPages(
  command: "put" | "remove",
  count: number,
  isChosen = (_key: number) => true,
): Promise<void> {
  const { commands } = await starting;
  let next = 0;
  const write = async (): Promise<void> => {
    while (next < count) {
      const keys = Array.from({ length: Math.min(pageRows, count - next) }, () => next++);
      await commands[command](keys.filter(isChosen), slow);
    }
  };
  await Promise.all(Array.from({ length: 4 }, write));
}

const probes = {
  status: async () => (await starting).cluster.status(),
  fill: (rows: number) => inPages("put", rows),
  removeNineOfTen: (rows: number) => inPages("remove", rows, (key) => key % 10 !== 0),
  snapshot: async () => void (await (await starting).cluster.snapshot(slow)),
  backUp: async (path: string) => void (await (await starting).cluster.backup(path)),
  /** Resolves once the node has applied everything that is committed now. */
  catchUp: async () => void (await (await starting).queries.has(0, slow)),
  async lead() {
    const node = await starting;
    // A transfer fails until the node has caught up.
    for (; !node.isExecuting; await sleep(100))
      await node.cluster.transferLeadership(options.id).catch(() => undefined);
  },
  /** Makes each turn of the event loop take `ms`. 0 ends that. */
  async slowDown(ms: number) {
    clearInterval(load);
    if (ms > 0) load = setInterval(block, 0, ms);
  },
  async lock() {
    lock = await createCoordinator(await starting).lock(`node-${options.id}`);
  },
  hasLostLock: async () => lock?.signal.aborted,
  work: async () => void (await starting).jobs.startWorker(loadStore, { concurrency: 10 }),
  sendExcess: async (excess: ExcessLoad) => sendExcess(await starting, excess),
  async collectGarbage() {
    globalThis.gc?.();
    // V8 frees buffers in the background.
    await sleep(1_000);
  },
};
export type Probes = typeof probes;

process.on("message", ({ id, name, input }: { id: number; name: keyof Probes; input: never }) => {
  probes[name](input).then(
    (result) => process.send?.({ id, result }),
    (error: unknown) => process.send?.({ id, error: String(error) }),
  );
});
process.once("disconnect", () => process.kill(process.pid, "SIGKILL"));
