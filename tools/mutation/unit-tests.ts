/** Kills mutants with unit tests. */
import { existsSync, readFileSync, rmSync } from "node:fs";
import { join, relative } from "node:path";
import { run } from "../shared/run.ts";
import { getTestFolder, type Mutant } from "./mutant.ts";

/** The result of running the tests of a package's mutants without a mutant. */
export interface TestControl {
  /** Tests that fail anyway, and therefore cannot kill a mutant. */
  readonly knownFailures: ReadonlySet<string>;
  /**
   * A mutant that makes the tests run longer than this is assumed to loop, and counts as killed.
   */
  readonly timeoutMs: number;
}

/** One test file in the output of Vitest's JSON reporter. */
interface FileReport {
  readonly name: string;
  readonly status: string;
  readonly message?: string;
  readonly assertionResults: readonly {
    readonly status: string;
    readonly fullName: string;
    readonly failureMessages?: readonly string[];
  }[];
}

interface TestRun {
  /**
   * The start of each failure message, by test name. A file that fails to load adds nothing,
   * because a mutant that does not compile proves nothing.
   */
  readonly failures: ReadonlyMap<string, string>;
  /** Why some or all tests could not be loaded, or null. */
  readonly loadError: string | null;
  readonly timedOut: boolean;
  readonly elapsedMs: number;
}

const controlTimeoutMs = 15 * 60_000;
const maxMessageLength = 100;

/**
 * Runs the tests that `mutants` name, on the unmodified sources.
 * @throws if a test file cannot be loaded.
 */
export async function runTestControl(
  sandbox: string,
  mutants: readonly Mutant[],
): Promise<TestControl> {
  const tests = [...new Set(mutants.flatMap(listTests))];
  const { failures, loadError, elapsedMs } = await runTests(sandbox, tests, controlTimeoutMs);
  if (loadError !== null) throw new Error(`The tests do not run without a mutant:\n${loadError}`);
  for (const name of failures.keys())
    process.stderr.write(`Ignoring a test that fails without a mutant: ${name}\n`);
  return { knownFailures: new Set(failures.keys()), timeoutMs: 60_000 + 5 * elapsedMs };
}

/** Runs the mutant's tests. Returns the first new failure, or null if the mutant survives. */
export async function findFailingTest(
  sandbox: string,
  mutant: Mutant,
  control: TestControl,
): Promise<string | null> {
  // Stop at the first failure that must be a new one.
  const args = [...listTests(mutant), `--bail=${control.knownFailures.size + 1}`];
  const { failures, timedOut } = await runTests(sandbox, args, control.timeoutMs);
  for (const [name, message] of failures)
    if (!control.knownFailures.has(name)) return `${name}\n${message}`;
  return timedOut ? "the tests timed out" : null;
}

function listTests(mutant: Mutant): string[] {
  return (mutant.tests ?? []).map((prefix) => getTestFolder(mutant) + prefix);
}

async function runTests(
  sandbox: string,
  args: readonly string[],
  timeoutMs: number,
): Promise<TestRun> {
  const reportFile = join(sandbox, "report.json");
  rmSync(reportFile, { force: true });
  // Use one worker, because the sandboxes already run in parallel.
  const { output, timedOut, elapsedMs } = await run(
    "vitest",
    ["run", ...args, "--maxWorkers=1", "--reporter=json", `--outputFile=${reportFile}`],
    { timeoutMs, cwd: sandbox },
  );
  const files: readonly FileReport[] = existsSync(reportFile)
    ? JSON.parse(readFileSync(reportFile, "utf8")).testResults
    : [];
  const failures = new Map<string, string>();
  let loadError = files.length === 0 ? output : null;
  for (const file of files) {
    const path = relative(sandbox, file.name);
    if (file.status === "failed" && file.assertionResults.length === 0)
      loadError ??= `${path}: ${file.message ?? ""}`;
    for (const { status, fullName, failureMessages } of file.assertionResults) {
      const message = failureMessages?.[0]?.split("\n")[0] ?? "";
      if (status === "failed")
        failures.set(`${path}: ${fullName}`, message.slice(0, maxMessageLength));
    }
  }
  return { failures, loadError, timedOut, elapsedMs };
}
