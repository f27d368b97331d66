import { startCluster } from "@octopii/test-helpers/simulated-store-cluster";
import { describe, expect, it } from "vitest";
import { type Database, defineStore, type Key, missing, table } from "../../src/index.ts";
import { compareRows, createRangeFilter } from "../../src/node/admin/compare-rows.ts";
import { createManualLog } from "../support/manual-log.ts";

type Event = { user: string; at?: string | number | boolean | Date | null };
const events = table<Event, Key>().index("at", ["user", "at"]);
type Events = Database<{ events: typeof events }>["events"];

const methods = ["range", "iterate", "page", "keys", "keyPage", "count"] as const;
const bounds = ["gt", "gte", "lt", "lte"];
const date = new Date(5);

async function start() {
  const state = { work: (_rows: Events): unknown => undefined, runs: 0 };
  const store = defineStore({
    name: "events",
    tables: { events },
    commands: { work: ({ db }) => void state.work(db.events) },
    queries: {
      keys({ db }, range: object) {
        state.runs++;
        return db.events.by.at.keys(range);
      },
    },
  });
  const { run, world, leader } = await startCluster(store, { size: 1 });
  const command = (work: typeof state.work) => {
    state.work = work;
    return run(leader().commands.work());
  };
  return { run, world, state, command, live: leader().live };
}

function expectRefused(rows: Events | Events["by"]["at"], range: object, text: string): void {
  const error = { code: "OCTOPII_STORE_INVALID_VALUE", message: expect.stringContaining(text) };
  for (const method of methods)
    for (const reverse of [false, true])
      expect(() => rows[method]({ ...range, reverse })).toThrow(expect.objectContaining(error));
}

describe("a bound that does not start with its prefix", () => {
  it("throws and shows the right form", async () => {
    const { command } = await start();
    await command((rows) => {
      for (const name of bounds) {
        for (const bound of [["2024"], ["ab", 1], []]) {
          const range = { prefix: ["a"], [name]: bound };
          const form = `{ prefix: ['a'], ${name}: ['a', value] }`;
          expectRefused(rows, range, form);
          expectRefused(rows.by.at, range, form);
          expect(() => createRangeFilter({ table: "events", ...range })).toThrow(form);
        }
        expectRefused(rows, { prefix: "a/", [name]: "2024" }, `${name}: 'a/' + value`);
        expect(rows.count({ prefix: "a/", [name]: "a/2024" })).toBe(0);
      }
    });
  });

  it("passes as the empty start of a paging loop over string keys", async () => {
    const { command } = await start();
    await command((rows) => {
      for (const key of ["a/1", "b/", "b/1", "c/1"]) rows.set(key, { user: "a" });
      for (const name of ["gt", "gte"]) {
        const range = { prefix: "b/", [name]: "" };
        expect(rows.keys(range)).toEqual(["b/", "b/1"]);
        expect(() => createRangeFilter({ table: "events", ...range })).not.toThrow();
      }
      expectRefused(rows, { prefix: "b/", lt: "" }, "Repeat the prefix");
    });
  });
});

describe("a bound of another type than the rows", () => {
  it("throws for each pair of types, whatever other users' rows have", async () => {
    const { command } = await start();
    const values = [Infinity, "", true, false, date];
    await command((rows) => {
      for (const [key, at] of values.entries()) rows.set(key, { user: `${key}`, at });
    });
    for (const [key, stored] of values.entries())
      await command(({ by }) => {
        for (const value of values)
          for (const name of bounds) {
            const range: object = { prefix: [`${key}`], [name]: [`${key}`, value] };
            if (typeof value === typeof stored) expect(() => by.at.keys(range)).not.toThrow();
            else expectRefused(by.at, range, "the field at of index at");
          }
      });
  });

  it("throws for keys, leading values, either end and later pages", async () => {
    const { command } = await start();
    await command((rows) => {
      rows.set(1, { user: "a" });
      expectRefused(rows, { gte: "0" }, "a string for the key, where the rows have a number");
      expectRefused(rows, { gte: 0, lt: "9" }, "a string for the key");
      expectRefused(rows, { gte: "0", lt: 9 }, "a string for the key");
      expectRefused(rows, { lt: "9", cursor: 1 }, "a string for the key");
      expectRefused(rows, { gte: [0], lt: [9] }, "a tuple for the key");
      expectRefused(rows.by.at, { prefix: [], gt: [1, date] }, "the field user");
      rows.delete(1);
      rows.set([1, "a", 2], { user: "a" });
      expectRefused(rows, { gte: 1 }, "where the rows have a tuple");
      expectRefused(rows, { gte: ["1", "a"], lt: ["2"] }, "key[0]");
      expectRefused(rows, { prefix: [1], lt: [1, "a", "\uffff"] }, "key[2]");
    });
  });

  it("fails a comparison of two states if either has a key of another type", async () => {
    async function* toRows(keys: Key[]) {
      for (const key of keys) yield { key, value: 0 };
    }
    async function compare(range: object, before: Key[], after: Key[]): Promise<Key[]> {
      const keys: Key[] = [];
      const rows = compareRows({ table: "events", ...range }, toRows(before), toRows(after));
      for await (const { key } of rows) keys.push(key);
      return keys;
    }
    for (const name of bounds) {
      await expect(compare({ [name]: "1" }, [1], [])).rejects.toThrow("a string for the key");
      await expect(compare({ [name]: 1 }, [], ["a"])).rejects.toThrow("a number for the key");
      const range = { prefix: ["a"], [name]: ["a", "1"] };
      await expect(compare(range, [["a", 1]], [["b", "1"]])).rejects.toThrow("for key[1]");
      expect(await compare(range, [["b", 1]], [])).toEqual([]);
    }
    await expect(compare({ lt: "a" }, [1], ["b"])).rejects.toThrow("a string for the key");
    expect(await compare({ gte: "1", lte: "1" }, [1], [])).toEqual([]);
    expect(await compare({ prefix: "a", gt: "" }, [1], ["ab"])).toEqual(["ab"]);
  });

  it("does not throw for lookups, prefixes, or null and missing values", async () => {
    const { command } = await start();
    await command((rows) => {
      const keys = (range: object) => rows.by.at.keys(range);
      rows.set(1, { user: "a", at: date });
      rows.set(2, { user: "b", at: null });
      rows.set(3, { user: "b" });
      expect([rows.get("1"), rows.by.at.find(["a", "x"])]).toEqual([undefined, undefined]);
      expect([
        ...rows.keys({ gte: "1", lte: "1" }),
        ...rows.keys({ prefix: "1", gt: "1" }),
        ...keys({ prefix: ["a", "x"] }),
        ...keys({ prefix: [1], gt: [1, "x"] }),
        ...keys({ prefix: ["a"], gt: ["a", null] }),
        ...keys({ prefix: ["b"], lt: ["b", "x"] }),
        ...keys({ prefix: ["c"], lt: ["c", "x"] }),
      ]).toEqual([]);
      expect(keys({ prefix: ["a"], gt: ["a", missing] })).toEqual([1]);
    });
  });

  it("throws on mixed types, until the rows of other types are gone", async () => {
    const { command } = await start();
    const range: object = { prefix: ["a"], lt: ["a", new Date(9)] };
    await command((rows) => rows.set(1, { user: "a", at: "x" }));
    await command((rows) => {
      rows.set(2, { user: "a", at: date });
      rows.set(3, { user: "a" });
      expectRefused(rows.by.at, range, "If the rows have both types");
      expectRefused(rows.by.at, { ...range, gte: ["a", date] }, "where the rows have a string");
      expectRefused(rows.by.at, { prefix: ["a"], gt: ["a", "z"] }, "where the rows have a date");
      rows.delete(1);
      expect(rows.by.at.keys(range)).toEqual([2]);
    });
  });

  it("fails a live query when a row shows it, and reruns it for no other row", async () => {
    const { run, world, state, command, live } = await start();
    const results = live.keys({ prefix: ["a"], gt: ["a", date] })[Symbol.asyncIterator]();
    expect((await run(results.next())).value).toMatchObject({ result: [] });
    const next = results.next().catch((error: unknown) => error);
    state.runs = 0;
    await command((rows) => rows.set(1, { user: "a", at: new Date(1) }));
    await command((rows) => rows.set(2, { user: "b", at: "x" }));
    await world.runFor(100);
    expect(state.runs).toBe(0);
    await command((rows) => rows.set(1, { user: "a", at: "x" }));
    expect(await run(next)).toMatchObject({ code: "OCTOPII_STORE_INVALID_VALUE" });
  });

  it("ignores expired rows that are not deleted yet", async () => {
    const log = createManualLog();
    void log.executor.submit((tx) => tx.table("t").set("a", 0, { ttlMs: 1 }));
    await log.drain();
    log.time.now += 100;
    log.time.wall += 100;
    const result = log.executor.submit((tx) => {
      const rows = tx.table<number, Key>("t");
      expect(rows.keys({ gt: 0 })).toEqual([]);
      rows.set(1, 0);
      expect(() => rows.keys({ lt: "z" })).toThrow("where the rows have a number");
    });
    await Promise.all([result, log.drain()]);
  });
});

describe("a table's cursor that has become text", () => {
  it("throws for number keys, and under a tuple prefix", async () => {
    const { command } = await start();
    await command((rows) => {
      for (const key of [1, 2, 3]) rows.set(key, { user: "a" });
      expectRefused(rows, { cursor: "2" }, "are numbers");
      expectRefused(rows, { prefix: ["a"], cursor: "a,2" }, "are tuples");
    });
  });

  it("is not confused with the cursor of a loop that converts string keys", async () => {
    const { command } = await start();
    await command((rows) => {
      for (const key of ["1", "2", "3"]) rows.set(key, { user: "a" });
      let cursor: Key | undefined;
      do {
        const page = rows.page({ cursor, limit: 1 });
        for (const { key, value } of page.entries) {
          rows.delete(key);
          rows.set(Number(key), value);
        }
        cursor = page.cursor;
      } while (cursor !== undefined);
      expect(rows.keys({ cursor: "deleted", reverse: true })).toEqual([3, 2, 1]);
    });
  });
});
