/**
 * A node of the built packages that counts its work. Its argument is its options as JSON. It
 * sends a message when it has started and when it has stored a value, and answers every message
 * with a {@link Report}. The messages "stop time" and "resume time" also control its clock. The
 * message "bytes" is answered with the result of {@link takeAllocatedBytes} instead.
 */
import type { Clock, Scheduler } from "../../packages/interfaces/src/index.js";
import {
  countCalls,
  countedPackages,
  type Sample,
  startCounting,
  takeAllocatedBytes,
} from "./counters.js";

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
}: typeof import("../../packages/extensions/store/src/index.js") = await import(built);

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

const engine = memoryEngine();
countCalls("rows", engine, "delete");
countCalls("rows", engine, "put", (_result, key) => {
  if (String(key).startsWith("values")) process.send?.("stored");
  return true;
});
const options = { ...JSON.parse(process.argv[2] ?? ""), engine };
const node = await startNode(definition, options, { clock, scheduler });

process.on("message", (message) => {
  if (message === "bytes") return void process.send?.(takeAllocatedBytes());
  if (message === "resume time") {
    offsetMs = now() - performance.now();
    stoppedAtMs = null;
  }
  // Commands are 50 ms apart on the stopped clock. Turns take no time on it, so these are the costs
  // in a process that is not busy. test/turns.test.ts covers a busy one.
  if (message === "stop time" || stoppedAtMs !== null) stoppedAtMs = now() + 50;
  void takeCounts().then((counts) => {
    const report: Report = { isLeader: node.isExecuting, counts, packages: [...countedPackages] };
    // The hook that counts promises is enabled in a timer.
    setTimeout(() => process.send?.(report));
  });
});
process.once("disconnect", () => process.exit());
process.send?.("started");
