/**
 * A node of the built packages that counts its work. Its argument is its options as JSON. It
 * sends a message when it has started and when it has stored a value, and answers every message
 * with a {@link Report}. The messages "stop time" and "resume time" also control its clock. The
 * message "bytes" is answered with the result of {@link takeAllocatedBytes} instead. With the
 * option `isTyped`, it runs a typed machine instead of a store, and "put KEY COUNT" makes it
 * call that itself, COUNT times in one turn.
 */
import type { Clock, Scheduler } from "../../packages/interfaces/src/index.ts";
import { createRows, defineCountedMachine } from "./counted-machine.ts";
import {
  countCalls,
  countedPackages,
  payloadBytes,
  type Sample,
  startCounting,
  takeAllocatedBytes,
} from "./counters.ts";

export interface Report {
  readonly isLeader: boolean;
  readonly counts: Sample;
  /** See {@link countedPackages}. */
  readonly packages: readonly string[];
}

const takeCounts = await startCounting();
const built = new URL("../../packages/extensions/store/dist/index.js", import.meta.url).href;
const {
  defineStore,
  memoryEngine,
  startNode,
  table,
}: typeof import("../../packages/extensions/store/src/index.ts") = await import(built);

const definition = defineStore({
  name: "counted",
  // A short history is soon full, and the engine then allocates no more.
  maxHistoryBytes: 2 * 1024 * 1024,
  tables: { values: table<Uint8Array>() },
  commands: {
    put({ db }, { key, value }: { key: string; value: Uint8Array }) {
      db.values.set(key, value);
      return "ok";
    },
  },
});
export type CountedStore = typeof definition;

/** While it is set, time stands still and periodic work stops, so only commands are counted. */
let stoppedAtMs: number | null = null;
let offsetMs = 0;
const epochMs = Date.now() - performance.now();
const now = (): number => stoppedAtMs ?? performance.now() + offsetMs;
const clock: Clock = { now, wallTime: () => Math.round(epochMs + now()) };
const scheduler: Scheduler = {
  nextTurn: (callback) => void setImmediate(callback),
  setTimer(delayMs, callback) {
    const handle = setTimeout(() => {
      // Shorter timers are part of a write, such as the one that delays a commit announcement.
      if (stoppedAtMs !== null && delayMs > 10) return void handle.refresh();
      if (stoppedAtMs !== null) stoppedAtMs += Math.max(0, delayMs);
      callback();
    }, delayMs);
    return { cancel: () => clearTimeout(handle) };
  },
};

countCalls("timers", scheduler, "setTimer");

const { isTyped, ...options } = JSON.parse(process.argv[2] ?? "");

interface CountedNode {
  isLeader(): boolean;
  put?(row: { key: string; text: string }): Promise<unknown>;
}

async function startStore(): Promise<CountedNode> {
  const engine = memoryEngine();
  countCalls("rows", engine, "delete");
  countCalls("rows", engine, "put", (_result, key) => {
    if (String(key).startsWith("values")) process.send?.("stored");
    return true;
  });
  const node = await startNode(definition, { ...options, engine }, { clock, scheduler });
  return { isLeader: () => node.isExecuting };
}

async function startTyped(): Promise<CountedNode> {
  const core: typeof import("../../packages/core/src/index.ts") = await import(
    new URL("../../packages/core/dist/index.js", import.meta.url).href
  );
  const machine = defineCountedMachine(core);
  const stateMachine = machine.create();
  const { apply } = stateMachine;
  stateMachine.apply = (entry, context) => {
    if (entry.length > payloadBytes) process.send?.("stored");
    return apply(entry, context);
  };
  const node = core.createNode(options, { stateMachine, clock, scheduler });
  await node.start();
  const client = machine.client(node);
  return {
    isLeader: () => node.isLeader,
    put: (row) => client.put(row, { signal: new AbortController().signal, timeoutMs: 60_000 }),
  };
}

const node = await (isTyped ? startTyped() : startStore());

process.on("message", (message) => {
  if (message === "bytes") return void process.send?.(takeAllocatedBytes());
  const [verb, key = "", count] = String(message).split(" ");
  if (verb === "put") {
    for (const row of createRows(key, Number(count))) void node.put?.(row);
    return;
  }
  if (message === "resume time") {
    offsetMs = now() - performance.now();
    stoppedAtMs = null;
  }
  // Commands are 50 ms apart on the stopped clock. Turns take no time on it, so these are the costs
  // in a process that is not busy. test/turns.test.ts covers a busy one.
  if (message === "stop time" || stoppedAtMs !== null) stoppedAtMs = now() + 50;
  void takeCounts().then((counts) => {
    const report: Report = { isLeader: node.isLeader(), counts, packages: [...countedPackages] };
    // The hook that counts promises is enabled in a timer.
    setTimeout(() => process.send?.(report));
  });
});
process.once("disconnect", () => process.exit());
process.send?.("started");
