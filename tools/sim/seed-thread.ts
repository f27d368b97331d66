import { setFlagsFromString } from "node:v8";
import { Worker } from "node:worker_threads";
import { getStack } from "../../packages/testkit/simulator/src/oracles/violation.ts";
import type { ClusterRunResult } from "../../packages/testkit/simulator/src/run/options.ts";
import type { SingleRun } from "./run-one.ts";

/**
 * A run's allocations become garbage when it ends, so a large young generation avoids most tracing.
 * Every core already has a run of its own, so parallel collection would not help.
 */
const heapFlags = [
  "--min-semi-space-size=64",
  "--initial-old-space-size=256",
  "--no-parallel-scavenge",
  "--no-concurrent-array-buffer-sweeping",
];

/**
 * Most classes have no live instances between runs. Without these flags V8 would discard their
 * hidden classes, and with them the optimised code.
 */
const codeFlags = ["--retain-maps-for-n-gc=1000000", "--no-flush-bytecode"];

/**
 * Avoids a full collection about every ten runs, caused by buffers. Set only on the version where
 * it was tested, because V8 prints an error for unknown flags.
 */
const bufferFlags = process.versions.node.startsWith("26.")
  ? ["--external-memory-accounted-in-global-limit"]
  : [];

/** About 30 times the live heap of a run. A leak ends the thread and fails its seed. */
const resourceLimits = { maxYoungGenerationSizeMb: 192, maxOldGenerationSizeMb: 1_024 };

/** A worker thread that executes one run at a time. It is replaced if it hangs or dies. */
export class SeedThread {
  readonly #program: URL;
  readonly #limitMs: number;
  #worker: Worker | null = null;
  #finish: (outcome: ClusterRunResult | string) => void = () => undefined;

  /**
   * @param program - the entry file of the thread.
   * @param limitMs - real-time limit for one run.
   */
  constructor(program: URL, limitMs: number) {
    this.#program = program;
    this.#limitMs = limitMs;
    for (const flag of [...heapFlags, ...codeFlags, ...bufferFlags]) setFlagsFromString(flag);
  }

  /** @returns the result, or an error message if the thread hung or died. */
  async run(task: SingleRun): Promise<ClusterRunResult | string> {
    this.#worker ??= this.#start();
    const outcome = await new Promise<ClusterRunResult | string>((resolve) => {
      const limit = `no result after ${this.#limitMs / 1000} s`;
      const watchdog = setTimeout(resolve, this.#limitMs, limit);
      this.#finish = (outcome) => {
        clearTimeout(watchdog);
        resolve(outcome);
      };
      this.#worker?.postMessage(task);
    });
    if (typeof outcome === "string") await this.stop();
    return outcome;
  }

  async stop(): Promise<void> {
    await this.#worker?.terminate();
    this.#worker = null;
  }

  #start(): Worker {
    return new Worker(this.#program, { resourceLimits })
      .on("message", (result: ClusterRunResult) => this.#finish(result))
      .on("error", (error: Error) => this.#finish(`worker thread crashed: ${getStack(error)}`))
      .on("exit", (code) => this.#finish(`worker thread exited with code ${code}`));
  }
}
