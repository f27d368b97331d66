import { parentPort } from "node:worker_threads";
import { runWithLazyStacks } from "./lazy-stacks.js";
import { runOne, type SingleRun } from "./run-one.js";

/** The main loop of a worker thread: executes each run it receives and posts the result. */
export function serveSeeds(): void {
  parentPort?.on("message", (task: SingleRun) => {
    void runWithLazyStacks(() => runOne(task)).then((result) => parentPort?.postMessage(result));
  });
}
