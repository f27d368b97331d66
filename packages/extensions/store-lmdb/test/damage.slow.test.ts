import { cpSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { defineStore, type Engine, startNode, table } from "@octopii/store";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { lmdbEngine } from "../src/index.ts";

const root = mkdtempSync(join(tmpdir(), "octopii-lmdb-"));
afterAll(() => rmSync(root, { recursive: true, force: true }));

function copy(original: string): string {
  const directory = mkdtempSync(join(root, "copy."));
  cpSync(original, directory, { recursive: true });
  return directory;
}

function edit(directory: string, change: (bytes: Buffer) => Uint8Array): void {
  const path = join(directory, "data.mdb");
  writeFileSync(path, change(readFileSync(path)));
}

/** Flips a bit in every occurrence of `text`, since old pages hold copies. */
const flip =
  (text: string, offset = 0, mask = 1) =>
  (bytes: Buffer): Buffer => {
    expect(bytes.includes(text)).toBe(true);
    for (let at = bytes.indexOf(text); at >= 0; at = bytes.indexOf(text, at + 1))
      bytes[at + offset] = (bytes[at + offset] as number) ^ mask;
    return bytes;
  };

/** Clears the type of the last page that contains `text`, which LMDB itself notices. */
const clearPageType =
  (text: string) =>
  (bytes: Buffer): Buffer => {
    const at = bytes.lastIndexOf(text);
    const page = at - (at % bytes.readUInt32LE(48));
    return bytes.fill(0, page + 18, page + 20);
  };

describe("the engine", () => {
  const original = join(root, "engine");
  const keys = Array.from({ length: 400 }, (_, i) => `key ${String(i).padStart(3, "0")}`);
  const open = async (directory: string) => {
    const engine = lmdbEngine();
    return { engine, checkpoint: await engine.persistence?.open(directory) };
  };
  beforeAll(async () => {
    const { engine } = await open(original);
    for (const key of keys) engine.put(key, Buffer.from(`value ${key.slice(4)}`));
    await engine.persistence?.persist(Uint8Array.of(7));
    await engine.close();
  });

  /** Returns how many reads threw. The others must be correct. */
  function countErrors(engine: Engine): number {
    const list = (from: string, to: string, reverse: boolean) =>
      [...engine.range(from, to, reverse)].map(([key]) => key).join();
    let errors = 0;
    for (const [i, key] of keys.entries()) {
      const end = keys[i + 3] ?? "z";
      const expected = keys.slice(i, i + 3);
      for (const [read, result] of [
        [() => Buffer.from(engine.get(key) ?? []).toString(), `value ${key.slice(4)}`],
        [() => list(key, end, false), expected.join()],
        [() => list(key, end, true), expected.toReversed().join()],
      ] as const) {
        let actual: string;
        try {
          actual = read();
        } catch {
          errors++;
          continue;
        }
        if (actual !== result) expect(actual).toBe(result);
      }
    }
    return errors;
  }

  it("throws instead of returning a damaged value, or omitting a row with a damaged key", async () => {
    const flips = [flip("value 200", 2)];
    for (const key of keys.filter((_, i) => i % 57 === 0))
      flips.push(flip(key, 4, 4), flip(key, 4, 0x10), flip(key, 6));
    for (const change of flips) {
      const directory = copy(original);
      edit(directory, change);
      const { engine } = await open(directory);
      expect(countErrors(engine)).toBeGreaterThan(0);
      await engine.close();
    }
  }, 60_000);

  it.each(["key 000", "key 200", "key 399"])(
    "throws instead of ending a range early at a page of empty keys: %s",
    async (key) => {
      const directory = copy(original);
      edit(directory, (bytes) => {
        const pageBytes = bytes.readUInt32LE(48);
        const page = bytes.lastIndexOf(key) - (bytes.lastIndexOf(key) % pageBytes);
        // Keep the header and the offsets of the rows.
        return bytes.fill(0, page + 24 + bytes.readUInt16LE(page + 20), page + pageBytes);
      });
      const { engine } = await open(directory);
      expect(countErrors(engine)).toBeGreaterThan(0);
      await engine.close();
    },
  );

  it("discards a database in which the last run found damage", async () => {
    const directory = copy(original);
    edit(directory, flip("value 200"));
    const { engine } = await open(directory);
    expect(() => engine.get("key 200")).toThrow("checksum");
    await engine.close();
    expect(await engine.persistence?.open(directory)).toBeNull();
    expect(countRows(engine)).toBe(0);
    await engine.close();
  });

  it("discards a database in which LMDB finds an invalid page while it opens", async () => {
    const directory = copy(original);
    edit(directory, clearPageType("rows"));
    const { engine, checkpoint } = await open(directory);
    expect(checkpoint).toBeNull();
    await engine.close();
  });

  it("discards a database in which a commit has found an invalid page", async () => {
    const directory = copy(original);
    edit(directory, clearPageType("key 200"));
    const { engine } = await open(directory);
    engine.put("key 200", Uint8Array.of(1));
    await expect(engine.persistence?.persist(Uint8Array.of(8))).rejects.toThrow("Cannot write");
    await engine.close();
    expect(await engine.persistence?.open(directory)).toBeNull();
    await engine.close();
  });

  /** Returns the number of rows that each run finds. */
  async function runInTurn(
    source: string,
    ends: readonly ("close" | "crash" | "commit and crash")[],
  ): Promise<number[]> {
    const counts: number[] = [];
    let directory = copy(source);
    for (const end of ends) {
      const { engine } = await open(directory);
      counts.push([...engine.range("key 000", "key 010", false)].length);
      if (end === "commit and crash") await engine.persistence?.persist(Uint8Array.of(8));
      // A copy of the open files is what a crash leaves.
      if (end !== "close") directory = copy(directory);
      await engine.close();
    }
    return counts;
  }

  it("keeps an intact database, however often its process is killed", async () => {
    expect(await runInTurn(original, Array(9).fill("commit and crash"))).toEqual(Array(9).fill(10));
  });

  it("reads all rows after three runs in a row that did not close the database", async () => {
    const damaged = copy(original);
    edit(damaged, flip("value 399"));
    expect(await runInTurn(damaged, Array(4).fill("commit and crash"))).toEqual([10, 10, 10, 0]);
  });

  it("discards a database whose check does not reach a commit twice", async () => {
    const counts = await runInTurn(original, ["crash", "close", ...Array(7).fill("crash")]);
    expect(counts).toEqual([10, 10, 10, 10, 10, 10, 10, 0, 0]);
  });
});

const countRows = (engine: Engine): number => [...engine.range("", "z", false)].length;

describe("a node", { timeout: 120_000 }, () => {
  const store = defineStore({
    name: "notes",
    tables: { notes: table<string>() },
    commands: { put: ({ db }, key: string) => db.notes.set(key, `text of ${key}`) },
    queries: { get: ({ db }, key: string) => db.notes.get(key) },
  });
  const original = join(root, "node");
  async function start(directory: string) {
    const errors: string[] = [];
    const ignore = () => undefined;
    const error = (_fields: object, message: string) => void errors.push(message);
    const node = await startNode(
      store,
      {
        id: 1,
        cluster: "development",
        directory,
        members: [{ id: 1, address: "127.0.0.1:7001" }],
        listenAddress: "127.0.0.1:0",
        transport: "tcp",
        dev: true,
        tickMs: 10,
        requestTimeoutMs: 60_000,
        engine: lmdbEngine(),
      },
      { logger: { trace: ignore, debug: ignore, info: ignore, warn: ignore, error } },
    );
    return { node, errors };
  }
  beforeAll(async () => {
    const { node } = await start(original);
    await node.commands.put("first");
    await node.cluster.snapshot();
    await node.commands.put("second");
    await node.close();
  }, 120_000);

  const discarded = "Discarded the LMDB database; rebuilding it from the snapshot and the log";
  const rebuilding = "The stored rows are damaged; rebuilding them";
  it.each<[string, (bytes: Buffer) => Uint8Array, string]>([
    ["is truncated", (bytes) => bytes.subarray(0, bytes.length >> 1), discarded],
    ["is empty", () => new Uint8Array(0), discarded],
    ["has zeroed meta pages", (bytes) => bytes.fill(0, 0, 8192), discarded],
    ["has garbage in a meta page", (bytes) => bytes.fill(0xa5, 40, 160), discarded],
    ["has a damaged key of the checkpoint", flip("checkpoint"), discarded],
    ["has a damaged name of a database", flip("rows"), rebuilding],
    ["has a damaged head", flip("$head", 1), rebuilding],
    ["has a flipped bit in a value", flip("text of first"), "Alarm raised"],
  ])("rebuilds a data.mdb that %s", async (_, change, message) => {
    const directory = copy(original);
    edit(join(directory, "state"), change);
    for (const expected of [[message], []]) {
      const { node, errors } = await start(directory);
      try {
        expect(await node.queries.get("first")).toBe("text of first");
        expect(await node.queries.get("second")).toBe("text of second");
        await node.commands.put("third");
        expect(node.cluster.status().alarms).toEqual([]);
        expect(errors).toEqual(expected);
      } finally {
        await node.close();
      }
    }
  });
});
