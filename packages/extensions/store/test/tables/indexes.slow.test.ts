import { startCluster } from "@octopii/test-helpers/simulated-store-cluster";
import { describe, expect, it } from "vitest";
import { type Database, defineStore, type TableDefinition, table } from "../../src/index.ts";
import {
  byBoth,
  byCity,
  createPeople,
  defineDirectory,
  plain,
  startDirectory,
} from "./directory.ts";

const timedOutOnBuild = {
  code: "OCTOPII_TIMEOUT",
  outcome: "failed",
  cause: { code: "OCTOPII_STORE_INDEX_NOT_READY", details: { state: "building" } },
};

describe("an index", () => {
  it("rejects a duplicate by name, and rolls the command back", async () => {
    const { run, follower } = await startDirectory(byBoth);
    const { commands, queries } = follower();
    await run(
      commands.put([
        [1, { email: "a" }],
        [2, {}],
        [3, {}],
      ]),
    );
    await expect(
      run(
        commands.put([
          [4, { email: "b" }],
          [5, { email: "a" }],
        ]),
      ),
    ).rejects.toMatchObject({
      code: "UNIQUE_VIOLATION",
      message: expect.stringContaining("unique index email"),
      data: { table: "people", index: "email", values: ["a"], key: 1 },
    });
    expect(await run(queries.keys())).toEqual([1, 2, 3]);
    expect(await run(queries.withEmail("b"))).toBeUndefined();
    const racing = [6, 7, 8].map((key) => commands.put([[key, { email: "c" }]]));
    const results = await run(Promise.allSettled(racing));
    expect(results.filter(({ status }) => status === "fulfilled")).toHaveLength(1);
  });

  it.each([
    [{ city: ["a"] }, "OCTOPII_STORE_INVALID_VALUE"],
    [{ city: Number.NaN }, "OCTOPII_STORE_INVALID_VALUE"],
    [{ city: "x".repeat(1_886) }, "OCTOPII_TOO_LARGE"],
  ])("rejects a value that it cannot hold, case %#", async (row, code) => {
    const { run, leader } = await startDirectory(byCity);
    const message = expect.stringMatching(/index city of table people/i);
    await expect(run(leader().commands.put([[1, row as never]]))).rejects.toMatchObject({
      code,
      message,
    });
  });

  it("rejects an undefined bound, and a cursor that is not its own", async () => {
    const store = defineStore({
      name: "cursors",
      tables: { people: byBoth },
      commands: {
        test({ db }) {
          for (const [key, value] of createPeople(3)) db.people.set(key, value);
          const { city, email } = db.people.by;
          expect(() => city.range({ prefix: [undefined as never] })).toThrow("got undefined");
          expect(() => city.find([] as never)).toThrow("Pass an array of values for [city]");
          const { cursor } = city.page({ limit: 1 });
          expect(() => email.page({ cursor })).toThrow("is not from index email");
          return city.keys({ prefix: ["c2"], cursor });
        },
      },
    });
    const { run, leader } = await startCluster(store);
    expect(await run(leader().commands.test())).toEqual([2]);
  });
});

describe("a new index", () => {
  it("is ready before the first command if the table is small", async () => {
    const { run, leader, deploy } = await startDirectory(plain);
    await run(leader().commands.put(createPeople(200)));
    await deploy(byBoth, 1, [1]);
    expect(await run(leader().queries.keys())).toHaveLength(200);
    await deploy(byBoth, 1, [2, 3]);
    expect(await run(leader().queries.inCity("c7"))).toEqual([7, 107]);
  });

  it("is built while commands run, and continues on older code after a failover", async () => {
    const { run, world, nodes, leader, elect, restart, logs } = await startDirectory(plain);
    await run(leader().commands.put(createPeople(16_000)));
    const first = await restart(1, defineDirectory(byCity, 1));
    await world.runUntil(() => first.isExecuting);
    expect(await run(first.queries.status("city"))).toMatchObject({ state: "building" });
    const live = first.live.status("city");
    await run(first.commands.noteLater());
    const { scannedRows } = (await run(live.next())).value?.result ?? {};
    expect(scannedRows).toBeGreaterThan(0);
    await run(first.close());
    const old = await elect();
    await run(
      old.commands.put([
        [7, { city: "moved" }],
        [15_907, { city: "moved" }],
      ]),
    );
    await run(old.commands.remove(107));
    await world.runUntil(() => logs.some(({ message }) => message === "Index is ready"));
    const resumed = logs.findLast(({ message }) => message === "Building index");
    expect(resumed?.scannedRows).toBeGreaterThanOrEqual(scannedRows as number);
    await restart(1, defineDirectory(byCity, 1));
    const { queries } = nodes[0] as typeof first;
    expect(await run(queries.inCity("moved"))).toEqual([7, 15_907]);
    expect(await run(queries.inCity("c7"))).toHaveLength(157);
    await world.runFor(15_000);
    expect(await run(queries.note())).toBe(15_999);
  });

  it("fails with the keys of duplicates, and becomes ready when they are fixed", async () => {
    const { run, world, leader, deploy, logs } = await startDirectory(plain);
    const rows = [1, 2, 3].map((key): [number, object] => [key, { email: "same" }]);
    await run(leader().commands.put([...rows, [4, { email: { nested: true } as never }]]));
    await deploy(byBoth);
    const { commands, queries } = leader();
    const problems = [{ key: 2, duplicateOf: 1 }, { key: 3, duplicateOf: 1 }, { key: 4 }];
    await expect(run(queries.withEmail("same"))).rejects.toMatchObject({
      message: expect.stringContaining("Row 2 has the same values as row 1"),
      details: { state: "failed", problems },
    });
    expect(logs).toContainEqual(
      expect.objectContaining({ index: "email", problems: expect.any(Array) }),
    );
    await expect(run(commands.put([[5, { email: "same" }]]))).rejects.toThrow("unique index");
    await run(commands.remove(1));
    await run(commands.put([[4, { email: "four" }]]));
    await world.runFor(3_000);
    expect(await run(queries.status("email"))).toMatchObject({
      problems: [{ key: 3, duplicateOf: 2 }],
    });
    await run(commands.put([[3, { email: "three" }]]));
    await world.runFor(3_000);
    expect(await run(queries.withEmail("same"))).toBe(2);
  });

  it("fails without stopping the store if the longest keys leave no room for it", async () => {
    const define = (rows: TableDefinition<{ n: number }>) =>
      defineStore({
        name: "long",
        tables: { t: rows as typeof indexed },
        commands: {
          put: ({ db }, key: string) => db.t.set(key, { n: 1 }),
          remove: ({ db }, key: string) => db.t.delete(key),
        },
        queries: { status: ({ db }) => db.t.by.n.status() },
      });
    const indexed = table<{ n: number }>().index("n", ["n"]);
    const { run, world, leader, restart, elect } = await startCluster(define(table()));
    const keys = ["a", "b"].map((last) => last.padStart(1_896, "k"));
    for (const key of keys) await run(leader().commands.put(key));
    for (const id of [1, 2, 3]) await restart(id, define(indexed));
    const { commands, queries } = await elect();
    const problems = expect.arrayContaining(keys.map((key) => expect.objectContaining({ key })));
    expect(await run(queries.status())).toMatchObject({ state: "failed", problems });
    for (const key of keys) await run(commands.remove(key));
    await world.runFor(2_000);
    expect(await run(queries.status())).toMatchObject({ state: "ready" });
  });

  it.each([8_192, 3_072])("is one of 40 that become ready in entries of %i bytes", async (max) => {
    const { run, world, leader, deploy } = await startDirectory(plain, { maxEntryBytes: max });
    let many = byCity;
    for (let i = 1; i < 40; i++) many = many.index(`i${i}`, [`f${i}` as "city"]);
    await deploy(many);
    await world.runFor(1_000);
    expect(await run(leader().queries.status("i39" as "city"))).toMatchObject({ state: "ready" });
    expect(await run(leader().queries.inCity("c0"))).toEqual([]);
  });

  it("waits for space at the quota, and calls that read it wait too", async () => {
    const { run, world, leader, follower, deploy } = await startDirectory(plain, {
      maxDataBytes: 15_000,
    });
    await run(leader().commands.put(createPeople(300)));
    await deploy(byCity);
    await world.runFor(3_000);
    await expect(run(leader().queries.inCity("c0"))).rejects.toMatchObject(timedOutOnBuild);
    await expect(run(leader().commands.note())).rejects.toMatchObject(timedOutOnBuild);
    const waiting = Promise.all([
      leader().queries.inCity("c99"),
      follower().queries.inCity("c99"),
      leader().live.inCity("c99").next(),
      follower().commands.note(),
    ]);
    await world.runFor(500);
    await run(Promise.all(createPeople(250).map(([key]) => leader().commands.remove(key))));
    expect(await run(waiting)).toMatchObject([
      [299],
      [299],
      { value: { result: [299] } },
      undefined,
    ]);
    expect(await run(leader().queries.note())).toBe(50);
  });
});

describe("a deploy", () => {
  it("frees the space of a changed or removed index", async () => {
    const { run, world, leader, deploy, countStored } = await startDirectory(byBoth);
    await run(leader().commands.put(createPeople(1_500)));
    expect(countStored("$index/")).toBe(3_000);
    await deploy(plain.index("city", ["city", "email"]));
    await world.runFor(1_000);
    expect(countStored("$index/")).toBe(1_500);
    await run(leader().commands.put([[-1, { email: "0@x", city: "c0" }]]));
    await deploy(plain, 1);
    await world.runFor(1_000);
    expect(countStored("$index/")).toBe(0);
  });

  it("keeps an index while a member that is down declares it, and no longer", async () => {
    const { run, world, leader, deploy, countStored, crash, elect } = await startDirectory(plain);
    await deploy(byBoth, 1, [1]);
    await world.runFor(1_000);
    crash(1);
    await run((await elect()).commands.put([[1, { email: "a" }]]));
    await expect(run(leader().commands.put([[2, { email: "a" }]]))).rejects.toThrow("unique index");
    expect(countStored("$index/")).toBe(2);
    await run(leader().cluster.remove(1));
    await world.runFor(100);
    await run(leader().commands.put([[2, { email: "a" }]]));
  });

  it("deletes an index as soon as its release is rolled back", async () => {
    const { run, world, leader, deploy, countStored } = await startDirectory(plain);
    await deploy(byBoth, 1, [1]);
    await world.runFor(1_000);
    await run(leader().commands.put([[1, { email: "a" }]]));
    await deploy(plain, 0, [1]);
    await world.runFor(500);
    await run(leader().commands.put([[2, { email: "a" }]]));
    expect(countStored("$index/")).toBe(0);
  });

  it("keeps an index that a canary lacks, and shows who declares it", async () => {
    const { run, world, node, deploy } = await startDirectory(byBoth);
    await run(node(2).commands.put(createPeople(1_000)));
    await deploy(plain, 1, [1]);
    await world.runUntil(() => node(1).isExecuting);
    const duplicate = node(1).commands.put([[-1, { email: "999@x" }]]);
    await expect(run(duplicate)).rejects.toThrow("unique index");
    const status = { state: "ready", declaredBy: [2, 3] };
    expect(await run(node(2).queries.status("email"))).toMatchObject(status);
  });

  it("names a violated index as the leader's code does", async () => {
    const { run, world, node, deploy } = await startDirectory(byBoth);
    await deploy(byCity.unique("address", ["email"]), 1, [1]);
    await world.runUntil(() => node(1).isExecuting);
    const duplicates = node(1).commands.put([1, 2].map((key) => [key, { email: "a" }]));
    await expect(run(duplicates)).rejects.toMatchObject({ data: { index: "address" } });
  });

  it("serves an index throughout a migration that all nodes start together", async () => {
    const { run, leader, powerCycle } = await startDirectory(byBoth);
    await run(leader().commands.put(createPeople(1_000)));
    const migrate = ({ db }: { db: unknown }) =>
      void (db as Database<{ people: typeof byBoth }>).people.by.email.find(["1@x"]);
    await powerCycle([1, 2, 3], 0, {
      ...defineDirectory(byBoth),
      version: 2,
      migrations: { 2: { from: { people: byBoth }, step: migrate } },
    });
    expect(await run(leader().queries.withEmail("999@x"))).toBe(999);
  });

  it("lets a migration write rows that only a removed index would reject", async () => {
    const { run, leader, restart, elect } = await startDirectory(byBoth);
    await run(leader().commands.put(createPeople(3)));
    const next = defineStore({
      name: "directory",
      version: 2,
      tables: {
        people: table<{ email: string[]; city: string }, number>().index("city", ["city"]),
      },
      queries: { inCity: ({ db }, city: string) => db.people.by.city.keys({ prefix: [city] }) },
      migrations: {
        2: {
          from: { people: byBoth },
          step({ db }) {
            for (const key of db.people.keys()) db.people.set(key, { email: [], city: "new" });
          },
        },
      },
    });
    for (const id of [1, 2, 3]) await restart(id, next);
    expect(await run((await elect()).queries.inCity("new"))).toEqual([0, 1, 2]);
  });
});
