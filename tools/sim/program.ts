import { writeFileSync } from "node:fs";
import { isMainThread, parentPort } from "node:worker_threads";
import { enableProgressChecks } from "../../packages/raft/test/core/check-progress.ts";
import { type Arguments, help, readArguments, standardOutput } from "./arguments.ts";
import { chooseProfile } from "./choose-profile.ts";
import { explainFailures } from "./explain-failures.ts";
import { runWithLazyStacks } from "./lazy-stacks.ts";
import { runMany } from "./run-many.ts";
import type { SingleRun } from "./run-one.ts";
import { runOne } from "./run-one.ts";

enableProgressChecks();

async function main(): Promise<number> {
  let options: Arguments;
  try {
    options = readArguments();
  } catch (error) {
    return reportUsageError(error);
  }
  if (options.help) {
    process.stdout.write(`${help}\n`);
    return 0;
  }
  const { seed } = options;
  if (seed === null) return (await runMany(options, new URL(import.meta.url))) ? 0 : 1;
  const profile = chooseProfile(options.profile, seed);
  // The nodes validate `plan.tuning`, so a RangeError can still occur here.
  const result = await runOne({ ...options, seed, profile }).catch((error: unknown) =>
    error instanceof RangeError ? error : Promise.reject(error),
  );
  if (result instanceof RangeError) return reportUsageError(result);
  if (result.failure !== null)
    await explainFailures([{ seed, ...result.failure }], options, new URL(import.meta.url));
  if (options.json !== null && options.json !== standardOutput)
    writeFileSync(options.json, `${JSON.stringify(result, null, 2)}\n`);
  process.stdout.write(`${JSON.stringify(result)}\n`);
  return result.failure === null ? 0 : 1;
}

/** Prints a usage error and returns its exit code. */
function reportUsageError(error: unknown): number {
  // Keep only the first sentence of the long messages from `parseArgs`.
  const [sentence = ""] = String(error instanceof Error ? error.message : error).split(". ");
  process.stderr.write(`pnpm sim: ${sentence.replace(/\.$/, "")}; see "pnpm sim --help".\n`);
  return 2;
}

// This file is also the worker entry point, so a bundle needs only one file.
if (isMainThread) process.exitCode = await main();
parentPort?.on("message", (task: SingleRun) => {
  void runWithLazyStacks(() => runOne(task)).then((result) => parentPort?.postMessage(result));
});
