import { systemScheduler } from "@octopii/system";
import { describe, expect, it, vi } from "vitest";
import { startCluster } from "../../../tools/suite/simulated-cluster.js";
import { encodeKey } from "../src/data/encoding/keys.js";
import { StoreMachine } from "../src/data/machine/store-machine.js";
import { defineStore, type EngineReader, memoryEngine, table } from "../src/index.js";
import { createManualLog } from "./support/manual-log.js";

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

  it("leave the rows unchanged if the stream is truncated", async () => {
    const bytes = await collect(createMachine(5).machine.snapshot().chunks);
    const { machine } = createMachine(2);
    await expect(machine.restore(split(bytes.subarray(0, -1), 50))).rejects.toThrow(
      "middle of a row",
    );
    expect(dump(machine.rows)).toHaveLength(2);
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
