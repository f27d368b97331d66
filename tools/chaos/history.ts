import { closeSync, openSync, writeSync } from "node:fs";

/** What the checkers report to. */
export interface Recorder {
  record(event: object): void;
  /** Fails the run. `message` starts with the name of the violated property. */
  fail(message: string): void;
}

/** Writes one JSON line per event, and keeps the first violation. */
export class History implements Recorder {
  violation: string | null = null;
  readonly #file: number;
  readonly #startedAt = performance.now();

  constructor(path: string) {
    this.#file = openSync(path, "w");
  }

  get elapsedMs(): number {
    return Math.round(performance.now() - this.#startedAt);
  }

  record(event: object): void {
    writeSync(this.#file, `${JSON.stringify({ timeMs: this.elapsedMs, ...event })}\n`);
  }

  fail(message: string): void {
    this.violation ??= message;
    this.record({ kind: "violation", message });
  }

  close(): void {
    closeSync(this.#file);
  }
}

/** Returns an error's code and message. */
export function describeError(error: unknown): string {
  const { code, message } = error as { code?: string; message?: string };
  return code === undefined ? String(message) : `${code}: ${message}`;
}
