import assert from "node:assert/strict";
import { type EagerIterator, eagerIterator } from "../../eager-iterator.js";
import type { StateMachine } from "../../interfaces.js";
import type { Entry } from "../../types.js";
import type { Disposable } from "../case.js";
import { inLargerBuffer } from "../samples.js";
import type { StateMachineFixture, StateMachineSuiteOptions } from "./options.js";

/** A state machine under test and its position in the command list. */
export class MachineUnderTest<Result> {
  readonly stateMachine: StateMachine<Result>;
  readonly #commands: readonly Uint8Array[];
  /** The number of commands applied. */
  #applied = 0;

  constructor(stateMachine: StateMachine<Result>, commands: readonly Uint8Array[]) {
    this.stateMachine = stateMachine;
    this.#commands = commands;
  }

  /**
   * Applies commands up to the `count`th, at most `batch` at once.
   * @returns their results.
   */
  async applyTo(count: number, batch: number = this.#commands.length): Promise<Result[]> {
    const results: Result[] = [];
    while (this.#applied < count) {
      const from = this.#applied;
      const datas = this.#commands.slice(from, Math.min(count, from + batch));
      const entries = datas.map(
        (data, at): Entry => ({
          index: from + at + 1,
          term: 1,
          kind: "command",
          data: new Uint8Array(data),
        }),
      );
      const given = await this.stateMachine.apply(entries);
      assert.equal(given.length, entries.length, "apply must return one result per command");
      results.push(...given);
      this.#applied += entries.length;
    }
    return results;
  }

  /** Starts a snapshot immediately, as a node does. */
  snapshot(): EagerIterator {
    const snapshot = this.stateMachine.snapshot?.();
    assert.ok(
      snapshot !== undefined,
      "the state machine has no snapshot() method; add it or set `snapshots: false`",
    );
    return eagerIterator(snapshot);
  }

  /** Restores a snapshot that was taken after `count` commands. */
  async restore(chunks: AsyncIterable<Uint8Array>, count: number): Promise<void> {
    assert.ok(
      this.stateMachine.restore !== undefined,
      "the state machine has no restore() method; add it or set `snapshots: false`",
    );
    await this.stateMachine.restore(chunks);
    this.#applied = count;
  }
}

/** Reads a whole snapshot into one array. */
export async function readAll(chunks: AsyncIterable<Uint8Array>): Promise<Uint8Array> {
  const bytes: number[] = [];
  for await (const chunk of chunks) for (const byte of chunk) bytes.push(byte);
  return Uint8Array.from(bytes);
}

/** Splits `bytes` into chunks of `chunkBytes`. */
export async function* inChunks(
  bytes: Uint8Array,
  chunkBytes: number,
): AsyncGenerator<Uint8Array, void, void> {
  for (let at = 0; at < bytes.length; at += chunkBytes)
    yield inLargerBuffer(bytes.subarray(at, at + chunkBytes));
}

/** Creates state machines for one case. */
export class MachineHarness<Result> implements Disposable {
  readonly commands: readonly Uint8Array[];
  readonly #options: StateMachineSuiteOptions<Result>;
  readonly #fixtures: StateMachineFixture<Result>[] = [];
  #expected: readonly Result[] | null = null;

  constructor(options: StateMachineSuiteOptions<Result>) {
    this.#options = options;
    this.commands = options.commands;
  }

  async create(): Promise<MachineUnderTest<Result>> {
    const fixture = await this.#options.create();
    this.#fixtures.push(fixture);
    return new MachineUnderTest(fixture.stateMachine, this.commands);
  }

  /** A few command counts at which to snapshot, from the start, middle and end of the list. */
  get cuts(): number[] {
    const { length } = this.commands;
    return [...new Set([0, 1, 2, Math.floor(length / 3), Math.floor(length / 2), length - 1])].sort(
      (a, b) => a - b,
    );
  }

  /** Returns the snapshot of a fresh state machine after `count` commands. */
  async snapshotAt(count: number): Promise<Uint8Array> {
    const machine = await this.create();
    await machine.applyTo(count);
    return readAll(machine.snapshot());
  }

  /**
   * Applies the commands after the first `count` and compares the results with those of a machine
   * that applied them all.
   */
  async expectAt(machine: MachineUnderTest<Result>, count: number, what: string): Promise<void> {
    this.#expected ??= await (await this.create()).applyTo(this.commands.length);
    const results = await machine.applyTo(this.commands.length);
    assert.deepEqual(
      results,
      this.#expected.slice(count),
      `${what}: later commands returned wrong results`,
    );
  }

  async dispose(): Promise<void> {
    for (const fixture of this.#fixtures.splice(0)) await fixture.dispose?.();
  }
}
