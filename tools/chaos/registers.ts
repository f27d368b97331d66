import { setTimeout as sleep } from "node:timers/promises";
import type {
  RegisterInput,
  RegisterOutput,
} from "../../packages/testkit/simulator/src/linearizability/models/register.ts";
import type { SeededRandom } from "../../packages/testkit/testing/src/random/seeded-random.ts";
import { describeError, type Recorder } from "./history.ts";
import { RegisterChecker } from "./register-checker.ts";
import { hasFailed, periodMs } from "./workload.ts";

export const prefix = "register/";

/** Makes all clients call one register at a time, and checks each register's history. */
export class Registers {
  readonly #counts = { read: 0, write: 0, cas: 0, fail: 0, info: 0 };
  readonly #recorder: Recorder;
  readonly #random: SeededRandom;
  #register: RegisterChecker;
  #keys = 0;
  #values = 0;
  #lastValue = "";

  constructor(recorder: Recorder, random: SeededRandom) {
    this.#recorder = recorder;
    this.#random = random;
    this.#register = new RegisterChecker(`${prefix}0`, recorder);
  }

  /** Performs one random operation in each period, until `signal` aborts. */
  async call(
    client: number,
    signal: AbortSignal,
    perform: (key: string, input: RegisterInput) => Promise<RegisterOutput>,
  ): Promise<void> {
    while (!signal.aborted) {
      if (this.#register.isFull)
        this.#register = new RegisterChecker(`${prefix}${++this.#keys}`, this.#recorder);
      const value = `v${this.#values++}`;
      const input = this.#random.pick<RegisterInput>([
        { kind: "read" },
        { kind: "read" },
        { kind: "write", value },
        { kind: "cas", expected: this.#lastValue, value },
      ]);
      const complete = this.#register.invoke(client, input);
      try {
        const output = await perform(this.#register.key, input);
        if (output.kind === "write" || (output.kind === "cas" && output.swapped))
          this.#lastValue = value;
        complete({ type: "ok", output });
        this.#counts[input.kind]++;
      } catch (error) {
        const type = input.kind === "read" || hasFailed(error) ? "fail" : "info";
        complete({ type, error: describeError(error) });
        this.#counts[type]++;
      }
      await sleep(periodMs - (performance.now() % periodMs) + this.#random.below(20));
    }
  }

  trackProgress(): () => string | null {
    const before = { ...this.#counts };
    return () => {
      if (this.#counts.write === before.write) return "no write succeeded";
      return this.#counts.read === before.read ? "no read succeeded" : null;
    };
  }

  /** Checks the last register, after the calls have stopped. */
  finish(): void {
    this.#register.check();
  }

  describeCounts(): string {
    const { read, write, cas, fail, info } = this.#counts;
    return `Registers: ${read} reads, ${write} writes, ${cas} compare-and-swaps, ${fail} failed, ${info} unknown`;
  }
}
