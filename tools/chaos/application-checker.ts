import { migratedRows, type Step } from "./application.ts";
import type { Recorder } from "./history.ts";

type Rows<Value = number> = readonly { readonly key: number; readonly value: Value }[];

/** Allows for a clock reading that was delayed by a paused or overloaded node. */
const maxTimeErrorMs = 60_000;

/** Checks the store's time, its jobs, its topic, its cron job and its migrations. */
export class ApplicationChecker {
  /** The number of cron runs that were checked, and the scheduled second of the last. */
  runs = 0;
  lastRun = 0;
  /** The last position of each group that was acknowledged, and that was seen committed. */
  readonly enqueued = new Map<number, number>();
  readonly committed = new Map<number, number>();
  /** The values that were acknowledged or read, by offset, and those that were read. */
  readonly messages = new Map<number, number>();
  readonly read = new Set<number>();
  readonly #recorder: Recorder;
  #end = 0;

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

  checkEnqueued({ group, position }: Step): void {
    if (position <= (this.enqueued.get(group) ?? 0))
      this.#recorder.fail(`jobs: group ${group} lost the acknowledged job ${position}`);
    this.enqueued.set(group, position);
  }

  checkCommitted(rows: Rows<{ position: number; violation: string | null }>): void {
    for (const { key, value } of rows) {
      if (value.violation) this.#recorder.fail(`jobs: group ${key} committed ${value.violation}`);
      this.committed.set(key, value.position);
    }
  }

  /** Takes an acknowledged append or a message that was read, whichever comes first. */
  checkMessage(offset: number, value: number): void {
    const known = this.messages.get(offset) ?? value;
    if (known !== value) this.#recorder.fail(`topic: offset ${offset} has ${known} and ${value}`);
    this.messages.set(offset, value);
    this.#end = Math.max(this.#end, offset + 1);
  }

  checkRead(offset: number, value: number): void {
    if (offset !== this.read.size || this.read.has(value))
      this.#recorder.fail(`topic: read ${value} at ${offset} after ${this.read.size} messages`);
    this.read.add(value);
    this.checkMessage(offset, value);
  }

  /**
   * Returns a function that names a job or message that is acknowledged now and still missing.
   * @param laterMessages - How many further messages must be read.
   */
  trackProgress(laterMessages = 1): () => string | null {
    const [enqueued, end] = [[...this.enqueued], this.#end + laterMessages];
    return () => {
      const late = enqueued.find(([group, last]) => (this.committed.get(group) ?? 0) < last);
      if (late !== undefined) return `job ${late[1]} of group ${late[0]} has not committed`;
      return this.read.size >= end ? null : `the topic's reader is at offset ${this.read.size}`;
    };
  }

  checkMigrated({ version, rows }: { version: number; rows: Rows }): void {
    const count = rows.filter(({ value }) => value === version - 1).length;
    if (count === rows.length && count === (version === 1 ? 0 : migratedRows)) return;
    this.#recorder.fail(
      `migration: version ${version} read ${count} correct rows of ${rows.length}`,
    );
  }
}
