import { migratedRows } from "./application.js";
import type { Recorder } from "./history.js";

type Rows = readonly { readonly key: number; readonly value: number }[];

/** Allows for a clock reading that was delayed by a paused or overloaded node. */
const maxTimeErrorMs = 60_000;

/** Checks the store's time, its cron job and its migrations. */
export class ApplicationChecker {
  /** The number of cron runs that were checked, and the scheduled second of the last. */
  runs = 0;
  lastRun = 0;
  readonly #recorder: Recorder;

  constructor(recorder: Recorder) {
    this.#recorder = recorder;
  }

  /** Checks a command's `now` against the true times of its call and its response. */
  checkTime(now: number, calledAt: number, returnedAt: number): void {
    const errorMs = now - Math.min(Math.max(now, calledAt), returnedAt);
    if (Math.abs(errorMs) > maxTimeErrorMs)
      this.#recorder.fail(`store time: a command's time was wrong by ${errorMs} ms`);
  }

  /** Checks the runs after {@link lastRun}. A gap may be a run that is still due. */
  checkRuns(rows: Rows): void {
    for (const { key, value } of rows) {
      if (value !== 1) this.#recorder.fail(`cron: the job of second ${key} ran ${value} times`);
      if (this.runs > 0 && key !== this.lastRun + 1) return;
      this.lastRun = key;
      this.runs++;
    }
  }

  checkMigrated({ version, rows }: { version: number; rows: Rows }): void {
    const count = rows.filter(({ value }) => value === version - 1).length;
    if (count === rows.length && count === (version === 1 ? 0 : migratedRows)) return;
    this.#recorder.fail(
      `migration: version ${version} read ${count} correct rows of ${rows.length}`,
    );
  }
}
