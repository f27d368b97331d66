import { startCluster } from "@octopii/test-helpers/simulated-store-cluster";
import { expect, it } from "vitest";
import { type Database, defineStore, missing, table } from "../../src/index.ts";

const users = table<{ team?: number | null; age?: number; apiKey?: string }>()
  .unique("apiKey", ["apiKey"])
  .index("age", ["team", "age"]);
type Indexes = Database<{ users: typeof users }>["users"]["by"];

/** Runs `read` in a query. The key of a row is its team and its age, with `-` for a missing one. */
async function query<Result>(read: (by: Indexes) => Result) {
  const store = defineStore({
    name: "missing",
    tables: { users },
    commands: {
      fill({ db }) {
        for (const team of [null, 1, 2]) {
          db.users.set(`${team ?? "-"}-`, { team });
          for (const age of [1, 2])
            db.users.set(`${team ?? "-"}${age}`, { team, age, apiKey: `${team}/${age}` });
        }
      },
    },
    queries: { read: ({ db }): unknown => read(db.users.by) },
  });
  const { run, leader } = await startCluster(store, { size: 1 });
  await run(leader().commands.fill());
  return run(leader().queries.read());
}

it("finds no row for null", async () => {
  const found = await query(({ apiKey, age }) => [
    apiKey.find([null as never]),
    age.find([1, null as never]),
    ...["prefix", "gt", "gte", "lt", "lte"].flatMap((name) =>
      age.keys({ prefix: [], [name]: [null] }),
    ),
    apiKey.count({ prefix: [null as never] }),
  ]);
  expect(found).toEqual([undefined, undefined, 0]);
});

it("leaves out the rows that lack a field that an upper bound compares", async () => {
  const found = await query(({ age }) => [
    age.keys({ prefix: [], lt: [2] }),
    age.keys({ prefix: [1], lte: [1, 1] }),
    age.keys({ prefix: [], lt: [2, 2], reverse: true }),
    age.keyPage({
      prefix: [],
      lt: [2, 2],
      cursor: age.keyPage({ prefix: [], lt: [2, 2], limit: 3 }).cursor,
    }).keys,
    [age.count({ prefix: [], lt: [2, 2] }), age.count()],
  ]);
  expect(found).toEqual([["1-", "11", "12"], ["11"], ["21", "12", "11", "1-"], ["21"], [4, 9]]);
});

it("selects the rows that lack a field if the caller asks for them by name", async () => {
  const found = await query(({ apiKey, age }) => [
    apiKey.find([missing])?.key,
    age.keys({ prefix: [2, missing] }),
    age.keys({ gte: [missing], lt: [1] }),
    age.keys({ prefix: [missing], lt: [missing, 2] }),
  ]);
  expect(found).toEqual(["--", ["2-"], ["--", "-1", "-2"], ["-1"]]);
});

it("accepts the constant in no input", async () => {
  const accept = (_: unknown, _input: unknown) => true;
  const store = defineStore({ name: "inputs", commands: { accept }, queries: { accept } });
  const { run, leader } = await startCluster(store, { size: 1 });
  for (const calls of [leader().commands, leader().queries])
    for (const input of [missing, { apiKey: [missing] }])
      await expect(run(calls.accept(input))).rejects.toThrow("cannot be encoded");
});
