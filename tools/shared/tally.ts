import { writeFileSync } from "node:fs";

/** The number of passed and failed cases of a command. */
export interface Tally {
  readonly passed: number;
  readonly failed: number;
}

/** A tally with a one-line description of each failure. */
export interface DetailedTally extends Tally {
  readonly failures: readonly string[];
}

/** Formats the last line of a command's output. */
export function formatTally(tally: Tally): string {
  return `${tally.passed} passed, ${tally.failed} failed`;
}

/** Parses the file that a command wrote for `--json FILE`. Returns null if it is not a tally. */
export function parseTally(text: string): DetailedTally | null {
  let value: unknown;
  try {
    value = JSON.parse(text);
  } catch {
    return null;
  }
  if (typeof value !== "object" || value === null || !("passed" in value) || !("failed" in value))
    return null;
  const { passed, failed } = value;
  const failures =
    "failures" in value && Array.isArray(value.failures)
      ? value.failures.map(describeFailedCase)
      : [];
  return isCount(passed) && isCount(failed) ? { passed, failed, failures } : null;
}

/** Identifies a test by its name and a simulation by its seed. */
function describeFailedCase(failure: unknown): string {
  if (typeof failure !== "object" || failure === null) return String(failure);
  const { name, seed, message } = failure as {
    readonly name?: unknown;
    readonly seed?: unknown;
    readonly message?: unknown;
  };
  if (name !== undefined) return String(name);
  return seed === undefined ? JSON.stringify(failure) : `seed ${String(seed)}: ${String(message)}`;
}

function isCount(value: unknown): value is number {
  return typeof value === "number" && Number.isSafeInteger(value) && value >= 0;
}

/** Prints the tally to stdout, writes it to `jsonFile` if given, and sets the exit code. */
export function reportTally(tally: Tally, jsonFile: string | undefined, details: object): void {
  if (jsonFile !== undefined)
    writeFileSync(jsonFile, `${JSON.stringify({ ...tally, ...details }, null, 2)}\n`);
  process.stdout.write(`${formatTally(tally)}\n`);
  process.exitCode = tally.failed === 0 && tally.passed > 0 ? 0 : 1;
}

/** Formats a duration as seconds with one decimal. */
export function formatSeconds(elapsedMs: number): string {
  return `${(elapsedMs / 1000).toFixed(1)} s`;
}
