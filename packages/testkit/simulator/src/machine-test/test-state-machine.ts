import { deepStrictEqual } from "node:assert";
import { isDeepStrictEqual } from "node:util";
import { aFunction, checkOptions, getErrorMessage, integer } from "@octopii/common";
import { cloneState, isRejection, Rejection, type StateMachine } from "@octopii/core";
import { listBatchProblems } from "@octopii/core/internal";
import { revealTemporal } from "@octopii/machine-common";
import { createRandom, type SeededRandom } from "@octopii/testing";
import { differences, withDifference } from "../io/other-environments.ts";
import {
  type Files,
  readFiles,
  watchFiles,
  withScratchDirectory,
} from "../io/scratch-directory.ts";
import { type Recording, type StateMachineTestOptions, TestReplica } from "./test-replica.ts";

/**
 * Tests a state machine against its contract, without a cluster. It may use real files and timers.
 * One replica records random commands, and others must reproduce its results and states:
 *
 * - `rejection`: a rejected command changes nothing.
 * - `equal replicas`: other batch boundaries, a later time and `reset` make no difference.
 * - `clock`, `time zone` and `process`: another date, zone, process ID, host name and environment
 *   make no difference. They are changed for the whole process while commands run.
 * - `rollback`: `batch.rollback` undoes its batch.
 * - `restore`: a snapshot replaces an older or newer state, whatever its chunk boundaries.
 * - `snapshot during writes`: later commands do not change a `SnapshotView`.
 * - `crash`: the files from before, during and after `persist` match their checkpoint. Without
 *   `persistence`, a restart gives the initial state. A missing fsync is not detected.
 *
 * For a typed machine, only the first replica runs the commands, with a clock and random numbers
 * that the seed determines. A command that throws anything but a `Rejection` fails the test.
 *
 * It cannot find a crash between two synchronous writes, a value that a module computes when it
 * loads, or, in a worker thread, a dependence on the time zone.
 * @returns How many commands were accepted and rejected.
 * @throws {Error} that names the failed check and the seed, and shows the difference.
 */
export async function testStateMachine<Machine extends StateMachine>(
  options: StateMachineTestOptions<Machine>,
): Promise<{ accepted: number; rejected: number }> {
  const methods = { create: aFunction, write: aFunction, read: aFunction, close: aFunction };
  checkOptions("testStateMachine()", options, {
    ...methods,
    seed: integer(0),
    commands: integer(20),
  });
  const { outcomes } = await new MachineTest(options).run();
  const rejected = outcomes.filter((outcome) => "message" in outcome).length;
  return { accepted: outcomes.length - rejected, rejected };
}

const maxBatchCommands = 8;

class MachineTest {
  readonly #options: StateMachineTestOptions;
  readonly #random: SeededRandom;
  readonly #recording: Recording = { commands: [], outcomes: [], states: [] };
  /** The name of the running check. */
  #check = "commands";

  constructor(options: StateMachineTestOptions) {
    this.#options = options;
    this.#random = createRandom(options.seed ?? 1);
  }

  async run(): Promise<Recording> {
    try {
      await this.#withReplica((replica) => this.#record(replica));
      await this.#withReplica((replica) => this.#compare(replica));
      await this.#checkEnvironments();
      await this.#withReplica((replica) => this.#checkRollbacks(replica));
      for (const writes of [0, maxBatchCommands])
        await this.#withReplica((replica) => this.#checkSnapshots(replica, writes));
      await this.#withReplica((replica) => this.#checkCrashes(replica));
      return this.#recording;
    } catch (cause) {
      const message = `The check "${this.#check}" failed with seed ${this.#options.seed ?? 1}`;
      throw new Error(`${message}: ${getErrorMessage(cause)}`, { cause });
    }
  }

  #withReplica(use: (replica: TestReplica) => Promise<void>, files?: Files): Promise<void> {
    return withScratchDirectory(files, async (directory) => {
      const machine = await this.#options.create(directory);
      const [problem] = listBatchProblems(machine.batch);
      if (problem !== undefined) throw new TypeError(`${problem}.`);
      const replica = new TestReplica(machine, directory, this.#options, this.#recording);
      await replica.start();
      try {
        await use(replica);
      } finally {
        await machine.persistence?.close();
        await this.#options.close?.(machine);
      }
    });
  }

  async #record(replica: TestReplica): Promise<void> {
    const { commands, outcomes, states } = this.#recording;
    const propose = async (command: Uint8Array): Promise<Uint8Array> => {
      if (commands.push(replica.createEntry(command)) !== states.length)
        throw new Error("write() must await each command, and catch only rejections.");
      const [outcome] = (await replica.apply(1)) as [Recording["outcomes"][number]];
      outcomes.push(outcome);
      states.push(await replica.read());
      if (outcome instanceof Uint8Array) return outcome.slice();
      const { message, ...options } = cloneState(outcome);
      throw new Rejection(message, options);
    };
    states.push(await replica.read());
    for (let left = this.#options.commands ?? 200; left > 0; left--)
      await this.#options.write({ propose, query: replica.query }, this.#random).catch((error) => {
        if (!isRejection(error)) throw replica.failures[0] ?? error;
      });
    if (replica.failures.length > 0) throw replica.failures[0];
    if (states.every((state) => isDeepStrictEqual(state, states[0])))
      throw new Error("No command changed the result of read(), so nothing can be tested.");
    this.#check = "rejection";
    for (const [at, outcome] of outcomes.entries())
      if ("message" in outcome) deepStrictEqual(states[at + 1], states[at]);
  }

  async #compare(replica: TestReplica): Promise<void> {
    this.#check = "equal replicas";
    while (this.#hasMore(replica)) await replica.advance(1 + this.#random.below(maxBatchCommands));
    if (replica.machine.reset === undefined) return;
    await replica.restore(0);
    await replica.advance(Infinity);
  }

  async #checkEnvironments(): Promise<void> {
    for (const difference of differences) {
      this.#check = difference;
      await this.#withReplica(async (replica) => {
        while (this.#hasMore(replica)) {
          const { index } = replica;
          // Only the commands see the difference, because a query may use the clock.
          const outcomes = await withDifference(difference, () => replica.apply(maxBatchCommands));
          const expected = this.#recording.outcomes.slice(index, replica.index);
          deepStrictEqual(revealTemporal(outcomes), revealTemporal(expected));
          await replica.expectState();
        }
      });
    }
  }

  async #checkRollbacks(replica: TestReplica): Promise<void> {
    this.#check = "rollback";
    while (replica.machine.batch !== undefined && this.#hasMore(replica)) {
      const { index } = replica;
      await replica.apply(1 + this.#random.below(maxBatchCommands), "rollback");
      replica.index = index;
      await replica.expectState();
      await replica.advance(maxBatchCommands);
    }
  }

  async #checkSnapshots(source: TestReplica, writes: number): Promise<void> {
    this.#check = writes === 0 ? "restore" : "snapshot during writes";
    while (source.machine.snapshot !== undefined && this.#hasMore(source)) {
      const { index } = source;
      const chunks = await source.snapshot(writes);
      await this.#withReplica(async (target) => {
        // The first pass replaces the initial state, and the second one the final state.
        for (let pass = 0; pass < 2; pass++) {
          await target.restore(index, chunks);
          await target.advance(Infinity);
        }
      });
      await source.advance(2 * index + 1);
    }
  }

  async #checkCrashes(replica: TestReplica): Promise<void> {
    this.#check = "crash";
    const { directory, machine } = replica;
    for (let durable = 0; this.#hasMore(replica);) {
      await replica.advance(3 * replica.index + 2);
      const next = machine.persistence === undefined ? 0 : replica.index;
      const write = () => machine.persistence?.concurrent && replica.advance(maxBatchCommands);
      const during = await watchFiles(directory, () => Promise.all([replica.persist(), write()]));
      await this.#restart(readFiles(directory), [next]);
      for (const files of during) await this.#restart(files, [durable, next]);
      durable = next;
    }
  }

  /** @param indexes - The checkpoints that `files` may hold; 0 stands for none. */
  #restart(files: Files, indexes: number[]): Promise<void> {
    return this.#withReplica(async (replica) => {
      if (!indexes.includes(replica.index))
        throw new Error(
          `open() returned checkpoint ${replica.index}, not ${indexes.join(" or ")}.`,
        );
      await replica.expectState();
      await replica.advance(maxBatchCommands);
    }, files);
  }

  #hasMore({ index }: TestReplica): boolean {
    return index < this.#recording.commands.length;
  }
}
