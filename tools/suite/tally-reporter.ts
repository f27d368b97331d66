import { writeFileSync } from "node:fs";
import { basename } from "node:path";
import type { Reporter, SerializedError, TestCase, TestModule, Vitest } from "vitest/node";
import { titleWithoutQuic } from "./check-quic.ts";
import type { Counts } from "./run-part.ts";

/**
 * A Vitest reporter that writes a tally. Vitest's JSON reporter omits errors thrown outside a test,
 * such as unhandled rejections, although they fail the run.
 */
export default class TallyReporter implements Reporter {
  #file: string | undefined;

  onInit(vitest: Vitest): void {
    const { outputFile } = vitest.config;
    this.#file = typeof outputFile === "string" ? outputFile : outputFile?.tally;
  }

  /** Prints a failure at once, because Vitest reports it only after a run of many minutes. */
  onTestCaseResult(test: TestCase): void {
    const { state, errors } = test.result();
    const name = `${basename(test.module.moduleId)}: ${test.fullName}`;
    if (state === "failed") console.error(`\nFailed: ${formatFailure(name, errors)}`);
  }

  onTestRunEnd(modules: readonly TestModule[], unhandled: readonly SerializedError[]): void {
    if (this.#file !== undefined)
      writeFileSync(this.#file, JSON.stringify(countResults(modules, unhandled)));
  }
}

/** A file that failed to load, or whose hook threw, counts as one failure. */
function countResults(
  modules: readonly TestModule[],
  unhandled: readonly SerializedError[],
): Counts {
  let passed = 0;
  const failures: string[] = [];
  const skipped: Record<string, number> = {};
  for (const module of modules) {
    const file = basename(module.moduleId);
    for (const _ of module.children.allTests("passed")) passed += 1;
    const before = failures.length;
    for (const test of module.children.allTests("failed"))
      failures.push(formatFailure(`${file}: ${test.fullName}`, test.result().errors));
    if (failures.length === before && !module.ok())
      failures.push(formatFailure(file, module.errors()));
    // A failed hook skips the tests behind it, and has been counted above.
    for (const test of module.ok() ? module.children.allTests("skipped") : []) {
      const reason = findSkipReason(test);
      if (reason !== undefined) skipped[reason] = (skipped[reason] ?? 0) + 1;
      else failures.push(`${file}: ${test.fullName}: skipped without a reason. Call skip(reason).`);
    }
  }
  for (const error of unhandled) failures.push(formatFailure("outside of any test", [error]));
  return { passed, failed: failures.length, failures, skipReasons: skipped };
}

function findSkipReason(test: TestCase): string | undefined {
  const result = test.result();
  if (result.state === "skipped" && result.note !== undefined) return result.note;
  return titleWithoutQuic.test(test.fullName) ? undefined : "The QUIC binary is missing.";
}

function formatFailure(
  name: string,
  errors: readonly { readonly message: string }[] | undefined,
): string {
  const message = errors?.[0]?.message.split("\n", 1)[0];
  return message === undefined ? name : `${name}: ${message}`;
}
