import assert from "node:assert/strict";
import { isDeepStrictEqual } from "node:util";
import type { LogStorage } from "../../interfaces.ts";
import type { Entry, GroupId, HardState } from "../../types.ts";
import { UnderTest } from "../case.ts";
import {
  buildModel,
  type LogContents,
  modelContents,
  perform,
  type StorageOperation,
  toContents,
} from "./model.ts";

/** An empty {@link LogStorage} with fault injection, created for each case. */
export interface LogStorageFixture {
  readonly storage: LogStorage;
  /**
   * Simulates a power failure and reopens the storage. Acknowledged writes must survive. Writes in
   * flight may be lost, and their promises may reject or never settle. With real files, kill the
   * process that holds them or drop the object without closing it.
   * @returns the reopened storage. The previous one is not used again.
   */
  crash(): Promise<LogStorage>;
  /** Advances pending work slightly. Cases crash after 0, 1, 2… steps. Default: one microtask. */
  step?(): Promise<void>;
  /** Makes the next write fail with a disk error. See {@link LogStorageSuiteOptions.faults}. */
  failWrites?(): void;
  /** Corrupts an acknowledged record of group 0 that is followed by other records. */
  corrupt?(): Promise<void>;
  /** Cleans up after the case, whether it passed or failed. */
  dispose?(): Promise<void>;
}

/** Creates the fixture of one case. */
export type LogStorageFactory = () => LogStorageFixture | Promise<LogStorageFixture>;

/** The `maxBytes` of each read when reading a whole log. */
const readBytes = 200;

/** One storage under test. */
export class LogUnderTest extends UnderTest<LogStorageFixture> {
  #groups: readonly GroupId[] = [0];

  /** @param groups - the groups that the case uses. */
  override async reset(groups: readonly GroupId[] = this.#groups): Promise<void> {
    this.#groups = groups;
    await super.reset();
    await this.#load();
  }

  override async crash(): Promise<void> {
    await super.crash();
    await this.#load();
  }

  /** Loads first, as nodes do, because storage may open its files only then. */
  async #load(): Promise<void> {
    for (const group of this.#groups) await this.storage.load(group);
  }

  async append(
    entries: readonly Entry[],
    hardState: HardState | null = null,
    group = 0,
  ): Promise<void> {
    await this.storage.append(group, hardState, entries);
  }

  /** Performs the operations sequentially. */
  async perform(operations: readonly StorageOperation[], group = 0): Promise<void> {
    for (const operation of operations) await perform(this.storage, group, operation);
  }

  /** Performs the operations one by one. After each, crashes and checks the log. */
  async crashAfterEach(operations: readonly StorageOperation[]): Promise<void> {
    for (const [at, operation] of operations.entries()) {
      await this.perform([operation]);
      await this.crash();
      await this.expect(operations.slice(0, at + 1));
    }
  }

  /** Asserts that the log is the result of `operations`, both before and after a crash. */
  async expectDurable(operations: readonly StorageOperation[]): Promise<void> {
    await this.expect(operations);
    await this.crash();
    await this.expect(operations);
  }

  /**
   * Starts all operations at once.
   * @returns the live set of acknowledged operations, their resolution order, and a promise for all
   *   of them.
   */
  begin(
    operations: readonly StorageOperation[],
    group = 0,
  ): { acknowledged: Set<number>; resolved: number[]; all: Promise<unknown> } {
    const acknowledged = new Set<number>();
    const resolved: number[] = [];
    const pending = operations.map(async (operation, at) => {
      const result = perform(this.storage, group, operation);
      // Already durable, although it resolves later.
      if (result === undefined) acknowledged.add(at);
      return Promise.resolve(result).then(() => {
        acknowledged.add(at);
        resolved.push(at);
      });
    });
    const all = Promise.all(pending);
    // After a crash they may reject with no handler attached.
    all.catch(() => undefined);
    return { acknowledged, resolved, all };
  }

  /** Returns everything stored, as a starting node would load it. */
  async contents(group = 0): Promise<LogContents> {
    const log = await this.storage.load(group);
    assert.equal(
      log.terms[0]?.firstIndex,
      log.compactedIndex,
      "the first term run must start at compactedIndex",
    );
    for (const [at, { firstIndex, term }] of log.terms.entries()) {
      const before = log.terms[at - 1];
      assert.ok(
        before === undefined || (before.firstIndex < firstIndex && before.term < term),
        "term runs must ascend strictly by index and term",
      );
    }
    return toContents(log, await this.readAll(log.compactedIndex + 1, log.lastIndex, group));
  }

  async readAll(from: number, to: number, group = 0): Promise<Entry[]> {
    const entries: Entry[] = [];
    for (let next = from; next <= to;) {
      const read = await this.storage.read(group, next, to, readBytes);
      assert.ok(read.length > 0, `read must return at least one entry of [${next}, ${to}]`);
      entries.push(...read);
      next += read.length;
    }
    return entries;
  }

  /** Asserts that the log is the result of `operations`. */
  async expect(operations: readonly StorageOperation[], group = 0): Promise<void> {
    assert.deepEqual(await this.contents(group), modelContents(buildModel(operations)));
  }

  /**
   * Asserts that the log is the result of a prefix of at least `least` operations.
   * @returns its length.
   */
  async expectPrefix(
    operations: readonly StorageOperation[],
    least: number,
    group = 0,
  ): Promise<number> {
    const found = await this.contents(group);
    for (let count = operations.length; count >= least; count--) {
      if (isDeepStrictEqual(found, modelContents(buildModel(operations.slice(0, count)))))
        return count;
    }
    const expected = `the result of the first ${least} to ${operations.length} writes, each applied atomically`;
    throw new assert.AssertionError({
      message: `after a crash the log is not ${expected}`,
      actual: found,
      operator: "expectPrefix",
    });
  }

  /**
   * Performs `before`, starts all `operations` and crashes. Checks that they are stored atomically
   * and in order, including at least the acknowledged ones. Repeats with the crash one step later
   * each time.
   */
  async crashDuring(
    before: readonly StorageOperation[],
    operations: readonly StorageOperation[],
  ): Promise<void> {
    for await (const steps of this.crashPoints()) {
      await this.perform(before);
      const { acknowledged } = this.begin(operations);
      for (let step = 0; step < steps; step++) await this.step();
      // Writes take effect in order, so all of them up to the last acknowledged one must survive.
      const least = before.length + 1 + Math.max(-1, ...acknowledged);
      await this.crash();
      const stored = await this.expectPrefix([...before, ...operations], least);
      // The recovered log must accept further appends.
      const { lastIndex } = buildModel([...before, ...operations].slice(0, stored));
      await this.append([
        { index: lastIndex + 1, term: 99, kind: "command", data: Uint8Array.of(steps) },
      ]);
      await this.crash();
      assert.equal((await this.contents()).lastIndex, lastIndex + 1);
    }
  }
}
