import { parentPort } from "node:worker_threads";
import { runOne, type SingleRun } from "./run-one.js";
import { sparingStacks } from "./sparing-stacks.js";

/** The life of a thread: it is sent a run, does it, answers with the result, and waits for the next. */
export function serveSeeds(): void {
  parentPort?.on("message", (task: SingleRun) => {
    void sparingStacks(() => runOne(task)).then((result) => parentPort?.postMessage(result));
  });
}
