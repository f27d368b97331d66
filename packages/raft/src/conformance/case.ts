import assert from "node:assert/strict";
import { closeAll } from "@octopii/common";

/** One conformance test. */
export interface ConformanceCase {
  /** The implementation's name and what is tested. */
  readonly name: string;
  /**
   * Rejects with an `AssertionError` if the implementation does not conform. Run one case at a
   * time.
   */
  run(): Promise<void>;
}

/** Cases by name. Each starts with an empty storage. */
export type CaseTable<Subject> = Readonly<Record<string, (subject: Subject) => Promise<void>>>;

/** What the fixtures of both suites have in common. */
interface BaseFixture {
  readonly storage: unknown;
  crash(): Promise<unknown>;
  step?(): Promise<void>;
  dispose?(): Promise<void>;
}

/** The storage of one case. */
export class UnderTest<Fixture extends BaseFixture> {
  fixture!: Fixture;
  storage!: Fixture["storage"];
  readonly #factory: () => Fixture | Promise<Fixture>;
  readonly #crashPoints: number;
  readonly #fixtures: Fixture[] = [];

  constructor(factory: () => Fixture | Promise<Fixture>, crashPoints: number) {
    this.#factory = factory;
    this.#crashPoints = crashPoints;
  }

  /** Continues with a new, empty storage. */
  async reset(): Promise<void> {
    this.fixture = await this.#factory();
    this.#fixtures.push(this.fixture);
    this.storage = this.fixture.storage;
  }

  async crash(): Promise<void> {
    this.storage = await this.fixture.crash();
  }

  /** Yields 0, 1, 2… as the number of steps before a crash, each time with an empty storage. */
  async *crashPoints(): AsyncGenerator<number, void, void> {
    for (let steps = 0; steps < this.#crashPoints; steps++) {
      await this.reset();
      yield steps;
    }
  }

  /** Advances the pending work slightly. */
  step(): Promise<void> {
    return this.fixture.step?.() ?? Promise.resolve();
  }

  async dispose(): Promise<void> {
    for (const fixture of this.#fixtures.splice(0)) await fixture.dispose?.();
  }
}

/** Asserts that a fixture has the method for a fault that the suite's options list. */
export function assertFault(method: unknown, name: string): asserts method {
  assert.ok(method, `options.faults includes ${name}, but the fixture does not implement it`);
}

export const notAssertion = (error: unknown): boolean => !(error instanceof assert.AssertionError);

/** Creates the cases of all `tables`, each with its own subject. */
export function createCases<Subject extends UnderTest<BaseFixture>>(
  name: string,
  tables: readonly CaseTable<Subject>[],
  createSubject: () => Subject,
): ConformanceCase[] {
  return tables
    .flatMap((table) => Object.entries(table))
    .map(([title, body]) => ({
      name: `${name}: ${title}`,
      async run() {
        const subject = createSubject();
        // A cleanup error must not hide the case's own failure.
        await closeAll([() => subject.reset().then(() => body(subject)), () => subject.dispose()]);
      },
    }));
}
