/** A node of {@link shopMachine}. Its arguments are its options, and the port of its probes. */
import { monitorEventLoopDelay } from "node:perf_hooks";
import { setTimeout as sleep } from "node:timers/promises";
import { createNode } from "@octopii/core";
import { serveProbes } from "../cluster/serve-probes.ts";
import { time } from "../load/timing.ts";
import { type Scan, shopMachine, timeScan } from "./shop.ts";

const [options = "", port] = process.argv.slice(2);
const node = createNode(JSON.parse(options), { stateMachine: shopMachine.create() });
const shop = shopMachine.client(node);
const slow = { timeoutMs: 120_000 };
const pageRows = 2_000;
const delays = monitorEventLoopDelay({ resolution: 5 });
/** The histogram records the time between two ticks, so a block needs one before and one after. */
const waitForTick = () => sleep(15);

const probes = {
  isLeader: () => node.status().role === "leader",
  status: () => node.status(),
  async fill({
    command,
    count,
  }: {
    command: "addUsers" | "addOrders" | "addEvents";
    count: number;
  }) {
    for (let from = 0; from < count; from += pageRows)
      await shop[command]({ from, to: Math.min(count, from + pageRows) }, slow);
  },
  countUsers: () => shop.countUsers(undefined, slow),
  snapshot: () => node.snapshot(slow),
  backup: (file: string) => node.backup(file),
  scan: ({ scan, durationMs }: { scan: Scan; durationMs: number }) =>
    timeScan(() => shop[scan](undefined, slow), durationMs),
  async measureCpuPercent(durationMs: number) {
    const before = process.cpuUsage();
    const elapsedMs = await time(() => sleep(durationMs));
    const { user, system } = process.cpuUsage(before);
    const cpuMs = (user + system) / 1_000;
    return (100 * cpuMs) / elapsedMs;
  },
  measureHeapBytes() {
    globalThis.gc?.();
    return process.memoryUsage().heapUsed;
  },
  /** Returns the longest block since the previous call, or since before the node started. */
  async takeLongestBlockMs() {
    await waitForTick();
    const ms = delays.max / 1e6;
    delays.reset();
    await waitForTick();
    return ms;
  },
};
export type ShopProbes = typeof probes;

delays.enable();
await waitForTick();
await node.start();
serveProbes(Number(port), probes);
