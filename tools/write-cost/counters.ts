import { createHook } from "node:async_hooks";
import fs from "node:fs";
import { Session } from "node:inspector/promises";
import { syncBuiltinESMExports } from "node:module";
import { TLSSocket } from "node:tls";
import { getHeapStatistics, setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";
import { Worker } from "node:worker_threads";

/** The work of one process. It does not depend on the machine's speed. */
export interface Counts {
  promises: number;
  /**
   * Calls of `setImmediate`. Node.js adds one of its own for each write to an accepted TCP
   * connection. Those are left out, because their number depends on which node dialed first.
   */
  immediates: number;
  /** Copies of a byte array that is about as long as the payload. */
  copies: number;
  stats: number;
  /** Rows that the store wrote to its engine. */
  rows: number;
  /** The Raft messages that the node has sent. */
  messages: number;
  /** Writes to TLS sockets. Each is a system call, and wakes the process at the other end. */
  writes: number;
  /** Requests to the log's thread. */
  wakeUps: number;
  /** Those of them that needed a message, which costs more. */
  threadMessages: number;
  timers: number;
  /** The growth of the main thread's heap. It is too low in the few samples with a collection. */
  heapKiB: number;
}

export interface Sample extends Counts {
  /** Calls of functions in the built packages, which include cbor-x, by file and position. */
  readonly callsByFunction: Record<string, number>;
}

export const payloadBytes = 1_500;

/** The directory names of the packages whose calls have been counted. */
export const countedPackages: Set<string> = new Set();

const createCounts = (): Counts => ({
  promises: 0,
  immediates: 0,
  copies: 0,
  stats: 0,
  rows: 0,
  messages: 0,
  writes: 0,
  wakeUps: 0,
  threadMessages: 0,
  timers: 0,
  heapKiB: 0,
});

let counts = createCounts();
let liveBytes = 0;

/**
 * Returns the bytes of the buffers that were allocated since the previous call and not freed at
 * once, including those of sockets and TLS. Then collects the garbage, so that V8 does not.
 */
export function takeAllocatedBytes(): number {
  const allocated = process.memoryUsage().arrayBuffers - liveBytes;
  for (const flag of ["--expose-gc", "--heap-growing-percent=1000"]) setFlagsFromString(flag);
  // The second collection waits until the first one has freed its buffers.
  runInNewContext("gc(); gc();");
  liveBytes = process.memoryUsage().arrayBuffers;
  return allocated;
}

/** Counts each call of `owner[name]` for which `isCounted` returns true. */
export function countCalls(
  kind: keyof Counts,
  owner: object,
  name: string,
  isCounted: (result: unknown, argument: unknown) => boolean = () => true,
): void {
  const original = Reflect.get(owner, name);
  Reflect.set(owner, name, function (this: unknown, ...args: unknown[]) {
    const result = original.apply(this, args);
    if (isCounted(result, args[0])) counts[kind] += 1;
    return result;
  });
}

/**
 * Starts counting. Call it before importing the packages, because V8 counts only the functions that
 * it compiles afterwards.
 * @returns A function that returns the counts since its previous call.
 */
export async function startCounting(): Promise<() => Promise<Sample>> {
  const session = new Session();
  session.connect();
  await session.post("Profiler.enable");
  await session.post("Profiler.startPreciseCoverage", { callCount: true });
  const hook = createHook({
    init(_id, type) {
      if (type === "PROMISE") counts.promises += 1;
    },
  });
  const isPayload = (length: number): boolean => length >= 0.6 * payloadBytes;
  const hasPayload = (bytes: unknown): boolean => isPayload((bytes as Uint8Array).length);
  const typedArray = Object.getPrototypeOf(Uint8Array.prototype);
  countCalls("copies", typedArray, "set", (_result, source) => hasPayload(source));
  countCalls("copies", typedArray, "slice", hasPayload);
  countCalls("copies", Buffer, "concat", hasPayload);
  countCalls("copies", Buffer.prototype, "copy", (length) => isPayload(length as number));
  for (const name of ["latin1Slice", "utf8Slice"])
    countCalls("copies", Buffer.prototype, name, hasPayload);
  for (const name of ["latin1Write", "utf8Write"])
    countCalls("copies", Buffer.prototype, name, (length) => isPayload(length as number));
  for (const name of ["statSync", "fstatSync", "lstatSync"]) countCalls("stats", fs, name);
  countCalls("immediates", globalThis, "setImmediate");
  for (const name of ["_write", "_writev"]) countCalls("writes", TLSSocket.prototype, name);
  countCalls("wakeUps", Atomics, "notify");
  countCalls("threadMessages", Worker.prototype, "postMessage");
  syncBuiltinESMExports();
  const readHeapKiB = (): number => Math.round(getHeapStatistics().used_heap_size / 1024);
  let heapKiB = readHeapKiB();

  return async () => {
    // Reading the calls creates promises.
    hook.disable();
    const taken: Sample = { ...counts, heapKiB: readHeapKiB() - heapKiB, callsByFunction: {} };
    const { result } = await session.post("Profiler.takePreciseCoverage");
    for (const { url, functions } of result) {
      const name = /\/packages\/(?:extensions\/)?([^/]+)\/dist\//.exec(url)?.[1];
      if (name === undefined) continue;
      countedPackages.add(name);
      for (const { functionName, ranges } of functions)
        if (name === "raft" && functionName === "writeMessage")
          taken.messages += ranges[0]?.count ?? 0;
      for (const { startOffset, endOffset, count } of functions.flatMap(({ ranges }) =>
        ranges.slice(0, 1),
      ))
        taken.callsByFunction[`${url}:${startOffset}-${endOffset}`] = count;
    }
    counts = createCounts();
    setTimeout(() => {
      hook.enable();
      heapKiB = readHeapKiB();
    });
    return taken;
  };
}
