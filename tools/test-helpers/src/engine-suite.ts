import assert from "node:assert/strict";
import type { StatePersistence } from "../../../packages/core/src/index.ts";
import type {
  Engine,
  EngineReader,
} from "../../../packages/extensions/store/src/data/engine/engine.ts";

/** The engine that {@link engineSuite} tests. */
interface EngineSuiteOptions {
  readonly createEngine: () => Engine;
  /**
   * Returns a new, empty directory, which the caller removes afterwards. Required for an engine
   * with `persistence`. It adds the cases for such engines.
   */
  readonly createDirectory?: () => string | Promise<string>;
}

/** One conformance test. */
interface EngineCase {
  readonly name: string;
  /** Rejects with an `AssertionError` if the engine does not conform. */
  run(): Promise<void>;
}

type Row = [string, Uint8Array];
type Case = (engine: Engine, reopen: () => Promise<Uint8Array | null>) => Promise<void>;

const end = "\xff".repeat(1916);
const bytes = (...values: number[]): Uint8Array => Uint8Array.from(values);
const readAll = (reader: EngineReader): Row[] => [...reader.range("", end, false)];
const persist = async (engine: Engine): Promise<void> => engine.persistence?.persist(bytes(7));

async function* inBatches(rows: Row[], error?: Error): AsyncGenerator<Row[], void, void> {
  for (let at = 0; at < rows.length; at += 100) yield rows.slice(at, at + 100);
  if (error !== undefined) throw error;
}

const createRows = (count: number): Row[] =>
  Array.from({ length: count }, (_, i) => [`row ${String(i).padStart(6, "0")}`, bytes(i % 256)]);

/** Keys that are prefixes of each other, with the lowest and highest bytes and the longest key. */
const keys = ["", "\0", "\x01", "a", "\x7f", "\x80", "\xff"]
  .flatMap((first) => ["\0", "\0\0", "b", "\xff"].map((second) => first + second))
  .concat("a", "k".repeat(1916));

function assertMatches(reader: EngineReader, model: Map<string, Uint8Array>, step: number): void {
  for (const key of keys) assert.deepEqual(reader.get(key), model.get(key));
  const sorted = [...model].sort(([a], [b]) => (a < b ? -1 : 1));
  const bounds = ["", keys[step % keys.length] ?? "", keys[(step * 7) % keys.length] ?? "", end];
  for (const from of bounds)
    for (const to of bounds) {
      const expected = sorted.filter(([key]) => key >= from && key < to);
      assert.deepEqual([...reader.range(from, to, false)], expected);
      assert.deepEqual([...reader.range(from, to, true)], expected.reverse());
      if (reader.count !== undefined && from < to)
        for (const limit of [1, 3, Infinity])
          assert.equal(reader.count(from, to, limit), Math.min(expected.length, limit));
    }
}

const cases: Record<string, Case> = {
  "reads its writes in byte order, before, during and after a commit": async (engine) => {
    const model = new Map<string, Uint8Array>();
    let persisting = Promise.resolve();
    for (let step = 0; step < 150; step++) {
      const key = keys[((step * step * 31 + step * 17) % 101) % keys.length] as string;
      const value = step % 4 === 3 ? undefined : new Uint8Array(step % 3).fill(step);
      if (value === undefined) {
        model.delete(key);
        engine.delete(key);
      } else {
        model.set(key, value);
        engine.put(key, value.slice());
      }
      if (step % 25 === 10) persisting = persist(engine);
      if (step % 25 === 24) await persisting;
      assertMatches(engine, model, step);
    }
  },
  "returns values that later reads do not change": async (engine) => {
    const rows = [1, 2, 3].map((n): Row => [`k${n}`, new Uint8Array(n * 50_000).fill(n)]);
    for (const [key, value] of rows) engine.put(key, value.slice());
    await persist(engine);
    assert.deepEqual(
      rows.map(([key]) => [key, engine.get(key)]),
      rows,
    );
    assert.deepEqual(readAll(engine), rows);
  },
  "allows any number of scans that stop early": async (engine) => {
    await engine.restore(inBatches(createRows(3)));
    for (let i = 0; i < 1_000; i++) {
      const [first] = engine.range("", end, false);
      assert.deepEqual(first, createRows(1)[0]);
    }
  },
  "replaces all rows on restore": async (engine) => {
    for (const count of [10_000, 5, 0]) {
      engine.put("committed", bytes(1));
      await persist(engine);
      engine.put("buffered", bytes(1));
      await engine.restore(inBatches(createRows(count)));
      assert.deepEqual(readAll(engine), createRows(count));
    }
  },
  "restores again after a restore has failed": async (engine) => {
    const error = new Error("The snapshot is truncated.");
    await assert.rejects(engine.restore(inBatches(createRows(10_000), error)), error);
    await engine.restore(inBatches(createRows(1)));
    assert.deepEqual(readAll(engine), createRows(1));
  },
};

const persistenceCases: Record<string, Case> = {
  "commits exactly the writes before persist(), with the checkpoint": async (engine, reopen) => {
    assert.equal(await reopen(), null);
    engine.put("before", bytes(1));
    const persisting = persist(engine);
    engine.put("after", bytes(2));
    await persisting;
    assert.deepEqual([...((await reopen()) ?? [])], [7]);
    assert.deepEqual(readAll(engine), [["before", bytes(1)]]);
  },
  "keeps restored rows and an empty checkpoint": async (engine, reopen) => {
    await persist(engine);
    await engine.restore(inBatches(createRows(3)));
    await engine.persistence?.persist(bytes());
    assert.equal((await reopen())?.length, 0);
    assert.deepEqual(readAll(engine), createRows(3));
  },
};

/** Returns the tests that every engine must pass. */
export function engineSuite(options: EngineSuiteOptions): EngineCase[] {
  const all = { ...cases, ...(options.createDirectory !== undefined && persistenceCases) };
  return Object.entries(all).map(([name, body]) => ({ name, run: () => runCase(options, body) }));
}

async function runCase(options: EngineSuiteOptions, body: Case): Promise<void> {
  const engine = options.createEngine();
  const directory = await options.createDirectory?.();
  assert.equal(
    directory === undefined,
    engine.persistence === undefined,
    "pass createDirectory if and only if the engine has persistence",
  );
  const persistence = engine.persistence as StatePersistence;
  try {
    if (directory !== undefined) await persistence.open(directory);
    await body(engine, async () => {
      await persistence.close();
      return persistence.open(directory as string);
    });
  } finally {
    await engine.close();
  }
}
