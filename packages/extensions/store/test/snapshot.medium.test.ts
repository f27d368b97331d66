import { systemScheduler } from "@octopii/system";
import { startCluster } from "@octopii/test-helpers/simulated-store-cluster";
import * as fc from "fast-check";
import { describe, expect, it, vi } from "vitest";
import { encodeKey } from "../src/data/encoding/keys.ts";
import { CheckedRows, type RowsSnapshot } from "../src/data/machine/checked-rows.ts";
import { StoreMachine } from "../src/data/machine/store-machine.ts";
import { defineStore, type Engine, type EngineReader, memoryEngine, table } from "../src/index.ts";
import { createManualLog } from "./support/manual-log.ts";

const dump = (engine: EngineReader) =>
  [...engine.range("", "\xff", false)].map(([key, value]) => key + value.join());

function createMachine(rows: number) {
  const scheduler = { ...systemScheduler, nextTurn: vi.fn(setImmediate) };
  const machine = new StoreMachine("test", memoryEngine(), {
    clock: { now: () => 0, wallTime: () => 0 },
    scheduler,
  });
  for (let i = 0; i < rows; i++) machine.rows.write(encodeKey("t", i), new Uint8Array(100).fill(i));
  return { machine, turns: scheduler.nextTurn.mock.calls };
}

async function collect(chunks: AsyncIterable<Uint8Array>): Promise<Buffer> {
  const all: Uint8Array[] = [];
  for await (const chunk of chunks) all.push(chunk);
  return Buffer.concat(all);
}

async function* split(bytes: Uint8Array, size: number): AsyncGenerator<Uint8Array> {
  for (let at = 0; at < bytes.length; at += size) yield bytes.subarray(at, at + size);
}

describe("snapshots", () => {
  it.each([37, 1 << 20])(
    "capture one point in time and restore from %d-byte chunks, over many turns",
    async (size) => {
      const [source, target] = [createMachine(3_000), createMachine(3_001)];
      const expected = dump(source.machine.rows);
      const chunks = source.machine.snapshot().chunks;
      source.machine.rows.write(encodeKey("t", 2_999), undefined);
      await target.machine.restore(split(await collect(chunks), size));
      expect(dump(target.machine.rows)).toEqual(expected);
      expect(Math.min(source.turns.length, target.turns.length)).toBeGreaterThanOrEqual(5);
    },
  );

  it("carry the head, which is not written for each entry", async () => {
    const { machine, executor, drain, turn } = createManualLog();
    const target = createMachine(0).machine;
    for (const bytes of [7, 9]) {
      void executor.submit((tx) => {
        tx.table<number>("t").set("a", bytes);
        tx.requests = [bytes, 5];
      });
      await drain();
      const digest = machine.digest();
      if (bytes === 7) expect(dump(machine.rows)).toHaveLength(1);
      // The manual log's turns run only on demand.
      const turns = setInterval(turn, 1);
      await target.restore(machine.snapshot().chunks).finally(() => clearInterval(turns));
      expect(target.head).toEqual({ ...machine.head, requests: [bytes, 5] });
      expect([machine.digest(), target.digest()]).toEqual([digest, digest]);
    }
  });

  it("serve no partial rows if the stream is truncated", async () => {
    const bytes = await collect(createMachine(5).machine.snapshot().chunks);
    const { machine } = createMachine(2);
    await expect(machine.restore(split(bytes.subarray(0, -1), 50))).rejects.toThrow(
      "middle of a row",
    );
    expect(() => dump(machine.rows)).toThrow("loading a snapshot");
    await machine.restore(split(bytes, 50));
    expect(dump(machine.rows)).toHaveLength(5);
  });

  it("stay unchanged under any writes, and leave no saved rows behind", async () => {
    const aStep = fc.record({
      action: fc.constantFrom("put", "put", "delete", "open", "read", "read", "release", "scrub"),
      number: fc.nat(11),
      name: fc.constantFrom("t", "t", "tt", "u"),
    });
    const property = fc.property(fc.array(aStep, { minLength: 40, maxLength: 120 }), (steps) => {
      const engine = memoryEngine();
      const rows = new CheckedRows(engine);
      const open: { view: RowsSnapshot; expected: string[]; read: string[] }[] = [];
      const advance = (one: (typeof open)[number], bytes: number): boolean => {
        const next = one.view.read(bytes);
        one.read.push(...(next ?? []).map(([key, value]) => key + value.join()));
        if (next === null) expect(one.read).toEqual(one.expected);
        return next !== null;
      };
      for (const [index, { action, number, name }] of steps.entries()) {
        const one = open[number % open.length];
        if (action === "put") rows.write(encodeKey(name, number), Uint8Array.of(index));
        else if (action === "delete") rows.write(encodeKey(name, number), undefined);
        else if (action === "open")
          open.push({ view: rows.snapshot(), expected: dump(rows), read: [] });
        else if (action === "scrub") rows.scrub();
        else if (one && action === "read") advance(one, 1 + 3 * number);
        else if (one) open.splice(open.indexOf(one), 1)[0]?.view.release();
      }
      for (const one of open) {
        while (advance(one, 20));
        one.view.release();
      }
      rows.scrub();
      expect([...engine.range("\xff", "\xff\xff", false)]).toEqual([]);
    });
    await fc.assert(property, { numRuns: 300 });
  });

  it("save only the first old value of a row that changes", () => {
    const engine = memoryEngine();
    const rows = new CheckedRows(engine);
    for (let i = 0; i < 10; i++) rows.write(encodeKey("t", i), Uint8Array.of(1));
    rows.snapshot();
    for (const value of [2, 3]) rows.write(encodeKey("t", 5), Uint8Array.of(value));
    expect([...engine.range("\xff", "\xff\xff", false)]).toHaveLength(1);
  });

  it("end although rows are appended faster than they are read", () => {
    const { rows } = createMachine(10).machine;
    const view = rows.snapshot();
    const read: unknown[] = [];
    let next = 10;
    for (let batch = view.read(200); batch !== null; batch = view.read(200)) {
      read.push(...batch);
      for (const end = next + 20; next < end; next++)
        for (const name of ["t", "new"]) rows.write(encodeKey(name, next), new Uint8Array(100));
      expect(next).toBeLessThan(300);
    }
    expect(read).toHaveLength(10);
  });

  it("ignore the saved rows that a crash has left, and delete them", () => {
    const engine = memoryEngine();
    const [key, crashed] = [encodeKey("t", 1), new CheckedRows(engine)];
    crashed.write(key, Uint8Array.of(1));
    crashed.snapshot();
    crashed.write(key, Uint8Array.of(2));
    const rows = new CheckedRows(engine);
    rows.resume(crashed.sum);
    const view = rows.snapshot();
    rows.write(key, Uint8Array.of(3));
    rows.scrub();
    expect(view.read(100)).toEqual([[key, Uint8Array.of(2)]]);
    expect([...engine.range("\xff", "\xff\xff", false)]).toEqual([]);
  });

  it("delete leftovers without searching the same keys again", () => {
    const engine = memoryEngine();
    const rows = new CheckedRows(engine);
    const writeAll = (): void => {
      for (let i = 0; i < 7_000; i++) rows.write(encodeKey("t", i), Uint8Array.of(1));
    };
    writeAll();
    const view = rows.snapshot();
    writeAll();
    view.release();
    const range = vi.spyOn(engine, "range");
    for (let step = 0; step < 5; step++) rows.scrub();
    const starts = range.mock.calls.map(([from]) => from).filter((from) => from >= "\xff");
    expect(new Set(starts).size).toBe(3);
    expect([...engine.range("\xff", "\xff\xff", false)]).toEqual([]);
  });

  it("fail, without reporting damage, if a restore replaces the rows", async () => {
    const { machine } = createMachine(3);
    const { chunks } = machine.snapshot();
    await machine.reset();
    await expect(collect(chunks)).rejects.toThrow("its rows have been replaced");
    expect(machine.rows.isReadable).toBe(true);
  });

  it("do not end the node's live queries, however long they take to load", async () => {
    const counts = defineStore({
      name: "counts",
      tables: { rows: table<number, number>() },
      commands: { add: ({ db, revision }) => db.rows.set(revision, 0) },
      queries: { count: ({ db }) => db.rows.count() },
    });
    let load = async (): Promise<void> => undefined;
    const createEngine = (): Engine => {
      const engine = memoryEngine();
      return { ...engine, restore: (rows) => engine.restore(rows).then(() => load()) };
    };
    const options = () => ({
      tickMs: 100,
      engine: createEngine(),
      snapshotThreshold: 5,
      trailingEntries: 0,
    });
    const { world, run, sleep, leader, follower } = await startCluster(counts, { options });
    const node = follower();
    const fault = world.network.isolate(`n${node.cluster.id}`);
    for (let i = 0; i < 20; i++) await run(leader().commands.add());
    await world.runFor(1_500);
    load = () => sleep(15_000);
    const healedAt = world.now();
    fault.heal();
    const { value } = await run(node.live.count().next());
    expect([value?.result, world.now() - healedAt > 15_000]).toEqual([20, true]);
  });

  it("restore a restarted node, which then catches up", async () => {
    const notes = defineStore({
      name: "notes",
      tables: { notes: table<string, number>() },
      commands: { add: ({ db, revision }, text: string) => db.notes.set(revision, text) },
      queries: { all: ({ db }) => db.notes.range().map(({ value }) => value) },
    });
    const { run, leader, follower, restart } = await startCluster(notes);
    await run(leader().commands.add("a"));
    await run(follower().queries.all());
    await run(follower().cluster.snapshot());
    await run(leader().commands.add("b"));
    const node = await restart(follower().cluster.id);
    expect(await run(node.queries.all())).toEqual(["a", "b"]);
  });
});
