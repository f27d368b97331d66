import { type ChildProcessByStdio, spawn } from "node:child_process";
import { createInterface } from "node:readline";
import type { Readable, Writable } from "node:stream";
import { waitFor } from "../load/timing.ts";

/** What a sequential client observed during one event. */
export interface Outage {
  /** The longest time between two successful writes, by the client's clock. */
  ms: number;
  failed: number;
  unknown: number;
  /** The message of the last error, if the client printed one. */
  error: string;
}

export const maxWaitMs = 60_000;

/** Runs a sequential client and follows its output. */
export class Writer {
  readonly #child: ChildProcessByStdio<Writable, Readable, null>;
  #outage: Outage = { ms: 0, failed: 0, unknown: 0, error: "" };
  #successes = 0;
  #lastSuccessAt: number | null = null;

  constructor([program = "", ...args]: readonly string[]) {
    this.#child = spawn(program, args, { stdio: ["pipe", "pipe", "inherit"] });
    createInterface({ input: this.#child.stdout }).on("line", (line) => this.#record(line));
  }

  /** Returns what the client observed while `run` ran. */
  async observe(run: () => Promise<void>): Promise<Outage> {
    this.#outage = { ms: 0, failed: 0, unknown: 0, error: "" };
    await run();
    // Includes a call that is still waiting.
    await this.waitForWrites(2);
    return { ...this.#outage };
  }

  /** Waits for `count` more successful writes. */
  waitForWrites(count: number): Promise<void> {
    const wanted = this.#successes + count;
    const describe = () => `The client could not write. Its last error: ${this.#outage.error}`;
    return waitFor(() => this.#successes >= wanted, maxWaitMs, describe);
  }

  close(): void {
    this.#child.kill();
  }

  #record(line: string): void {
    const [outcome, time, ...words] = line.split(" ");
    const outage = this.#outage;
    if (outcome === "ok") {
      const at = Number(time);
      outage.ms = Math.max(outage.ms, at - (this.#lastSuccessAt ?? at));
      this.#lastSuccessAt = at;
      this.#successes++;
      return;
    }
    outage[outcome === "failed" ? "failed" : "unknown"]++;
    outage.error = words.join(" ");
  }
}
