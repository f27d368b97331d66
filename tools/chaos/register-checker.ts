import { checkEvents } from "../../packages/testkit/simulator/src/linearizability/check.ts";
import {
  type RegisterInput,
  type RegisterOutput,
  registerModel,
} from "../../packages/testkit/simulator/src/linearizability/models/register.ts";
import { createHistoryRecorder } from "../../packages/testkit/simulator/src/linearizability/recorder.ts";
import type { Recorder } from "./history.ts";

/** The end of an operation, in Jepsen's terms: `fail` had no effect, and `info` may have. */
export type Completion =
  | { readonly type: "ok"; readonly output: RegisterOutput }
  | { readonly type: "fail" | "info"; readonly error: string };

/** Keeps each search short and its history small, however long the run is. */
const operationsPerKey = 100;

/** The history of one key. It is checked as soon as its last operation has completed. */
export class RegisterChecker {
  readonly key: string;
  readonly #recorder: Recorder;
  readonly #operations = createHistoryRecorder<RegisterInput, RegisterOutput>({
    clock: performance,
  });
  #invoked = 0;
  #pending = 0;

  constructor(key: string, recorder: Recorder) {
    this.key = key;
    this.#recorder = recorder;
  }

  /** Whether later operations must use another key. */
  get isFull(): boolean {
    return this.#invoked >= operationsPerKey;
  }

  /** Records a call, and returns the function that records its completion. */
  invoke(client: number, input: RegisterInput): (completion: Completion) => void {
    const process = this.#operations.newProcess();
    const event = { kind: "register", key: this.key, client, process, input };
    this.#invoked++;
    this.#pending++;
    this.#operations.invoke(process, input);
    this.#recorder.record({ ...event, type: "invoke" });
    return (completion) => {
      if (completion.type === "ok") this.#operations.ok(process, completion.output);
      else this.#operations[completion.type](process, completion.error);
      this.#recorder.record({ ...event, ...completion });
      if (--this.#pending === 0 && this.isFull) this.check();
    };
  }

  check(): void {
    const result = checkEvents(registerModel(), this.#operations.events);
    if (result.verdict === "violation")
      this.#recorder.fail(`linearizability: ${this.key} has no legal order\n${result.explanation}`);
    if (result.verdict === "unknown")
      this.#recorder.fail(`linearizability: the check of ${this.key} exceeded its step limit`);
  }
}
