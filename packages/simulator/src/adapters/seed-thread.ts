import { setFlagsFromString } from "node:v8";
import { Worker } from "node:worker_threads";
import type { ClusterRunResult } from "../run/options.js";
import type { SingleRun } from "./run-one.js";

/**
 * All that a run allocates dies with it; with more room, it does so before anybody has to look at it. And every core has a run of its own, so none is
 * free to help with another's garbage.
 */
const heapFlags = [
  "--min-semi-space-size=64",
  "--initial-old-space-size=256",
  "--no-parallel-scavenge",
  "--no-concurrent-array-buffer-sweeping",
];

/** Between two runs no object of most classes is alive. V8 would forget their shapes then, and with them all the code that it has optimised for them. */
const codeFlags = ["--retain-maps-for-n-gc=1000000", "--no-flush-bytecode"];

/** Or the buffers of every ten runs cost a full collection. V8 complains of flags that it does not know, so only where this one was tried. */
const bufferFlags = process.versions.node.startsWith("26.")
  ? ["--external-memory-accounted-in-global-limit"]
  : [];

/** Thirty times what a run keeps alive: what grows without bound, in a run or from run to run, ends the thread, and its seed fails. */
const resourceLimits = { maxYoungGenerationSizeMb: 192, maxOldGenerationSizeMb: 1_024 };

/** A thread that does one run at a time. */
export class SeedThread {
  readonly #worker: Worker;
  readonly #limitMs: number;
  #finish: (outcome: ClusterRunResult | string) => void = () => undefined;

  /**
   * @param program - the file whose threads serve seeds.
   * @param limitMs - a run that takes longer than this by the real clock has hung.
   */
  constructor(program: URL, limitMs: number) {
    this.#limitMs = limitMs;
    for (const flag of [...heapFlags, ...codeFlags, ...bufferFlags]) setFlagsFromString(flag);
    this.#worker = new Worker(program, { resourceLimits });
    this.#worker.on("message", (result: ClusterRunResult) => this.#finish(result));
    this.#worker.on("error", (error: Error) =>
      this.#finish(`the thread died: ${error.stack ?? error.message}`),
    );
    this.#worker.on("exit", (code) => this.#finish(`the thread ended with code ${code}`));
  }

  /** @returns a sentence instead of a result, if there was none. */
  run(task: SingleRun): Promise<ClusterRunResult | string> {
    return new Promise((resolve) => {
      const watchdog = setTimeout(
        () => this.#finish(`no result after ${this.#limitMs / 1000} s`),
        this.#limitMs,
      );
      this.#finish = (outcome) => {
        clearTimeout(watchdog);
        resolve(outcome);
      };
      this.#worker.postMessage(task);
    });
  }

  async stop(): Promise<void> {
    await this.#worker.terminate();
  }
}
