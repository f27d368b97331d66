/** Starts the node that `million.long.test.ts` has filled, and sends that test its measurements. */

import { monitorEventLoopDelay } from "node:perf_hooks";
import { text } from "node:stream/consumers";
import { setTimeout as sleep } from "node:timers/promises";
import { getErrorCode, noopLogger } from "@octopii/common";
import { createNode, keyValueStore } from "../../src/index.ts";

const { count, callCount, ...options } = JSON.parse(process.argv[2] as string);
const node = createNode(options, { stateMachine: keyValueStore(), logger: noopLogger });
const delays = monitorEventLoopDelay();

/** Returns the CPU time of a call in microseconds, including the work that follows it. */
async function measure(call: (at: number) => Promise<unknown>): Promise<number> {
  const before = process.cpuUsage();
  const queue = Array.from({ length: callCount }).keys();
  const work = async (): Promise<void> => {
    for (const at of queue) await call(at);
  };
  await Promise.all(Array.from({ length: 32 }, work));
  await sleep(2_000);
  const { user, system } = process.cpuUsage(before);
  return Math.round((user + system) / callCount);
}

function measureHeapMb(): number {
  globalThis.gc?.();
  return Math.round(process.memoryUsage().heapUsed / 1e6);
}

/** Returns names that are spread evenly over the existing ones. */
const getName = (at: number): string =>
  `files/${String(Math.floor((at * (count - callCount)) / callCount)).padStart(30, "0")}`;

const emptyHeapMb = measureHeapMb();
delays.enable();
await node.start();
while (node.status().files?.isComplete !== true) await sleep(100);
const startSeconds = Math.round(process.uptime());
const content = Buffer.alloc(4_096);
const putMicros = await measure((at) => node.files.put(`${getName(at)}/new`, content));
const files = node.status().files;
const overflow = await node.files.put("one more", content).then(() => null, getErrorCode);
const sample = await text(await node.files.open(getName(0)));
const deleteMicros = await measure((at) => node.files.delete(getName(at)));
await node.snapshot({ timeoutMs: 120_000 });
delays.disable();
const maxDelayMs = Math.round(delays.max / 1e6);
const heapMb = measureHeapMb() - emptyHeapMb;
const peakRssMb = Math.round(process.resourceUsage().maxRSS / 1e3);
const figures = { startSeconds, putMicros, deleteMicros, maxDelayMs, heapMb, peakRssMb };
await node.close();
const result = { figures, files, overflow, sample };
export type Result = typeof result;
process.send?.(result);
