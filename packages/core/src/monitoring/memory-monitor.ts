import type { MemoryUsage } from "../options/dependencies.ts";
import type { Alarms } from "../replication/alarms.ts";

/** Leaves room for a snapshot or a restore. V8 fails somewhat before its limit. */
const maxUsedShare = 0.75;
/** Less data than this share of a limit is not the cause, even with the overhead of tiny rows. */
const minDataShare = 0.02;
/** Usage includes garbage, so one low measurement does not show that the data has shrunk. */
const clearRounds = 60;

const limits = [
  ["heap", "JavaScript heap limit", "--max-old-space-size"],
  ["resident", "container's or machine's memory", "the memory limit"],
] as const;

/** Raises `memoryLow` before data that is held in memory ends the process. */
export class MemoryMonitor {
  readonly #alarms: Alarms;
  #roundsLeft = 0;
  /** The smallest size of the data that can raise the alarm. */
  #minDataBytes = 0;

  constructor(alarms: Alarms) {
    this.#alarms = alarms;
  }

  /** Call it once per round. */
  check(dataBytes: number, measure: () => MemoryUsage): void {
    if (dataBytes < this.#minDataBytes && this.#roundsLeft === 0) return;
    const usage = measure();
    this.#minDataBytes = Math.min(usage.heap.limitBytes, usage.resident.limitBytes) * minDataShare;
    for (const [kind, name, setting] of limits) {
      const { usedBytes, limitBytes } = usage[kind];
      if (usedBytes < limitBytes * maxUsedShare || dataBytes < limitBytes * minDataShare) continue;
      this.#roundsLeft = clearRounds;
      if (this.#alarms.get("memoryLow") !== undefined) return;
      const message = `The node keeps its data in memory and uses over ${maxUsedShare * 100}% of its ${name} of ${Math.round(limitBytes / 2 ** 20)} MiB. At the limit, the process dies. Move the data to disk with LMDB (@octopii/store-lmdb), raise ${setting}, or delete data. Set maxDataBytes to reject writes before the limit.`;
      this.#alarms.raise({ type: "memoryLow", message });
      return;
    }
    if (this.#roundsLeft > 0 && --this.#roundsLeft === 0) this.#alarms.clear("memoryLow");
  }
}
