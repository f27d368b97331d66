import type { FileSystem } from "@octopii/interfaces";
import { expect } from "vitest";
import { openWalrus, type Walrus, type WalrusOptions } from "../../src/index.ts";
import { type Call, execute, Model } from "./model.ts";
import { type Burst, type Consumption, isConsumption } from "./workloads.ts";

/** Runs a workload and tracks which log contents are valid if it crashes now. */
export class WorkloadRun {
  readonly #options: WalrusOptions;
  readonly #fileSystem: FileSystem;
  readonly #model = new Model();
  /** The expected contents after each call. */
  readonly #after: string[] = [""];
  #acknowledged = 0;
  /**
   * How many calls have resolved. With deferred fsync, they count as acknowledged at the next
   * barrier.
   */
  #made = 0;
  /** Whether every close must leave a marker. Not required on a failing disk. */
  closesCleanly = true;
  /** The most recently opened log. */
  log: Walrus | null = null;

  constructor(options: WalrusOptions, fileSystem: FileSystem) {
    this.#options = options;
    this.#fileSystem = fileSystem;
  }

  /** The valid contents: all acknowledged calls, plus any prefix of the later ones. */
  get allowed(): readonly string[] {
    return this.#after.slice(this.#acknowledged);
  }

  /** Opens the log, runs the bursts and closes it. */
  async run(bursts: readonly Burst[]): Promise<void> {
    let log = await this.#open();
    for (const burst of bursts) {
      if (burst === "sync") await log.sync();
      else if (isConsumption(burst)) await this.#consume(log, burst);
      else if (burst === "reopen") {
        await log.close();
        log = await this.#open();
        if (this.closesCleanly)
          expect(log.status().recovery).toMatchObject({ clean: true, tornBytes: 0 });
      } else {
        await Promise.all(burst.map((call) => this.#call(log, call)));
        continue;
      }
      this.#acknowledged = this.#made;
    }
    await log.close();
    this.#acknowledged = this.#made;
  }

  async #open(): Promise<Walrus> {
    const log = await openWalrus(this.#options, { fileSystem: this.#fileSystem });
    this.log = log;
    return log;
  }

  async #consume(log: Walrus, { topic, cursor: name, count }: Consumption): Promise<void> {
    const cursor = log.cursor(topic, name, { mode: "at-most-once" });
    if (this.#options.retention === "consumed" && !log.cursors(topic).has(name)) {
      this.#model.move({ topic, cursor: name, position: cursor.position });
      this.#after.push(this.#model.describe());
    }
    const due = await cursor.peek({ maxEntries: count });
    const position = (due.at(-1)?.index ?? cursor.position - 1) + 1;
    this.#model.move({ topic, cursor: name, position });
    this.#after.push(this.#model.describe());
    const number = this.#after.length - 1;
    expect(await cursor.consume({ maxEntries: count })).toEqual(due);
    this.#made = number;
    expect(cursor.position).toBe(position);
  }

  async #call(log: Walrus, call: Call): Promise<void> {
    this.#model.apply(call);
    this.#after.push(this.#model.describe());
    const number = this.#after.length - 1;
    await execute(log, call);
    expect(this.#made, "promises resolve in the order of the calls").toBe(number - 1);
    this.#made = number;
    if (this.#options.sync === undefined) this.#acknowledged = number;
  }
}
