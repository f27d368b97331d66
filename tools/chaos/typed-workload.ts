import { setTimeout as sleep } from "node:timers/promises";
import {
  type Client,
  isCoreError,
  type SessionCallOptions,
} from "../../packages/core/src/index.ts";
import type {
  RegisterInput,
  RegisterOutput,
} from "../../packages/testkit/simulator/src/linearizability/models/register.ts";
import type { SeededRandom } from "../../packages/testkit/testing/src/random/seeded-random.ts";
import { ApplicationChecker } from "./application-checker.ts";
import type { Controls } from "./command.ts";
import { describeError, type History } from "./history.ts";
import { LedgerChecker } from "./ledger-checker.ts";
import { waitFor } from "./nemesis.ts";
import { Registers } from "./registers.ts";
import { defineTypedMachine } from "./typed-machine.ts";
import { hasFailed, patientClient, periodMs, type Workload } from "./workload.ts";

const machine = defineTypedMachine(1);
const bindCalls = (client: Client) => machine.client(client);
type Calls = ReturnType<typeof bindCalls>;

/** The clients of the typed machine. */
export class TypedWorkload implements Workload {
  readonly properties = "linearizable, commands applied exactly once";
  readonly #counts = { acknowledged: 0, failed: 0, unknown: 0, resolved: 0 };
  /** The number of command calls that rejected, by code and outcome. */
  readonly #errors = new Map<string, number>();
  readonly #clients: readonly Client[];
  readonly #calls: readonly Calls[];
  readonly #history: History;
  readonly #random: SeededRandom;
  readonly #controls: Controls;
  readonly #registers: Registers;
  readonly #ledger: LedgerChecker;
  readonly #calling = new AbortController();
  #callers: Promise<unknown> | undefined;
  #lastId = 0;
  #readPosition = 0;
  #version = 1;

  constructor(
    clients: readonly Client[],
    history: History,
    random: SeededRandom,
    controls: Controls,
  ) {
    this.#clients = clients;
    this.#calls = clients.map(bindCalls);
    this.#history = history;
    this.#random = random;
    this.#controls = controls;
    this.#registers = new Registers(history, random);
    this.#ledger = new LedgerChecker(history);
  }

  start(): void {
    const { signal } = this.#calling;
    this.#callers = Promise.all(
      this.#calls.flatMap((calls, client) => [
        this.#registers.call(client, signal, (key, input) => this.#perform(calls, key, input)),
        client === patientClient ? this.#checkState(calls) : this.#appendImpatiently(calls),
      ]),
    );
  }

  trackProgress(): () => string | null {
    const findStall = this.#registers.trackProgress();
    const { size } = this.#ledger;
    return () =>
      findStall() ??
      (this.#readPosition > size ? null : `the ledger's reader is at ${this.#readPosition}`);
  }

  /** Reads the whole ledger through each client, because a restore may have changed old rows. */
  async finish(): Promise<void> {
    this.#calling.abort();
    await this.#callers;
    this.#registers.finish();
    for (const calls of this.#calls)
      await waitFor(this.#history, () => this.#readLedger(calls, 0).catch(describeError));
  }

  describeCounts(): string {
    const { acknowledged, failed, unknown, resolved } = this.#counts;
    const errors = [...this.#errors].map(([name, count]) => `${name} ${count}`).sort();
    return `${this.#registers.describeCounts()}
Commands: ${acknowledged} acknowledged (${resolved} after a retry), ${failed} failed, ${unknown} unknown
Ledger: ${this.#ledger.size} commands applied
Errors of commands and retries: ${errors.join(", ") || "none"}
Migrations: ${this.#version - 1}`;
  }

  async close(): Promise<void> {
    this.#calling.abort();
    await this.#callers;
    await Promise.all(this.#clients.map((client) => client.close()));
  }

  async #perform(calls: Calls, key: string, input: RegisterInput): Promise<RegisterOutput> {
    if (input.kind === "read") {
      const consistency = this.#controls.hasStaleReads ? "stale" : "linearizable";
      return { kind: "read", value: await calls.read(key, { consistency }) };
    }
    const value = String(input.value);
    const expected = input.kind === "cas" ? String(input.expected) : null;
    const { swapped } = await this.#runCommand((id, options) =>
      calls.write({ id, key, value, expected }, options),
    );
    return input.kind === "cas" ? { kind: "cas", swapped } : { kind: "write" };
  }

  /**
   * Resends hide most faults from a caller, so few outcomes would be unknown. These commands
   * therefore time out at about the time of their commit. They change no register, so that blind
   * retries violate only exactly-once.
   */
  async #appendImpatiently(calls: Calls): Promise<void> {
    while (!this.#calling.signal.aborted) {
      const timeoutMs = this.#random.pick([1, 2, 4, 8, 32]);
      const command = this.#runCommand((id, options) => {
        if (options.again === undefined) return calls.append(id, { timeoutMs });
        return calls.append(id, this.#controls.hasBlindRetries ? {} : options);
      });
      await Promise.allSettled([command, sleep(this.#random.below(2_000))]);
    }
  }

  /** Sends a new command, retries most unknown outcomes with `again`, and checks the last one. */
  async #runCommand<Result extends { position: number }>(
    send: (id: number, options: SessionCallOptions) => Promise<Result>,
  ): Promise<Result> {
    const id = ++this.#lastId;
    const maxRetries = this.#random.pick([0, 3, 3, 3]);
    let again: unknown;
    for (let retries = 0; ; retries++) {
      this.#history.record({ kind: "command", type: "invoke", id, retries });
      try {
        const result = await send(id, { again });
        this.#history.record({ kind: "command", type: "ok", id, ...result });
        this.#ledger.checkApplied(id, result.position);
        this.#counts.acknowledged++;
        if (retries > 0) this.#counts.resolved++;
        return result;
      } catch (error) {
        const outcome = hasFailed(error) ? "failed" : "unknown";
        this.#recordError(id, outcome, error);
        if (outcome === "failed") this.#ledger.checkFailed(id);
        if (outcome === "failed" || retries === maxRetries) {
          this.#counts[outcome]++;
          throw error;
        }
        again = error;
      }
      await sleep(this.#random.below(periodMs));
    }
  }

  #recordError(id: number, outcome: string, error: unknown): void {
    this.#history.record({ kind: "command", type: outcome, id, error: describeError(error) });
    const name = `${isCoreError(error) ? error.code : describeError(error)} (${outcome})`;
    this.#errors.set(name, (this.#errors.get(name) ?? 0) + 1);
  }

  async #checkState(calls: Calls): Promise<void> {
    const application = new ApplicationChecker(this.#history);
    while (!this.#calling.signal.aborted) {
      try {
        const migrated = await calls.migrated();
        application.checkMigrated(migrated);
        this.#version = migrated.version;
        this.#readPosition = await this.#readLedger(calls, this.#readPosition);
      } catch (error) {
        this.#history.record({ kind: "application", error: describeError(error) });
      }
      await sleep(2 * periodMs);
    }
  }

  /** Checks the ledger from `start` to its end, and returns the next position. */
  async #readLedger(calls: Calls, start: number): Promise<number> {
    for (let from = start; ;) {
      const check = this.#ledger.beginRead(from);
      const page = await calls.page(from);
      check(page);
      from += page.ids.length;
      if (from >= page.size) return from;
    }
  }
}
