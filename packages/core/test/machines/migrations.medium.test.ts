import { startCluster } from "@octopii/test-helpers/simulated-cluster";
import { describe, expect, it } from "vitest";
import { cloneState, defineStateMachine } from "../../src/index.ts";

type Migration = (state: Record<string, never>) => unknown;

const define = (state: object, ...steps: Migration[]) =>
  defineStateMachine({
    name: "app",
    version: 1 + steps.length,
    state,
    migrations: Object.fromEntries(steps.map((step, at) => [at + 2, step])),
    commands: { drop: (all, key: string) => Reflect.deleteProperty(all, key) },
    queries: { all: (all) => all },
  });

const migrate = async (state: object, initial: object, ...steps: Migration[]) =>
  define(initial, ...steps)
    .testClient({ version: 1, state })
    .all();

const rename: Migration = ({ users, ...rest }) => ({ accounts: users, ...rest });

it.each([20, 2_000])("renames a map of %i rows on a cluster", async (length) => {
  const users = new Map(Array.from({ length }, (_, id) => [id, { name: `user ${id}` }]));
  const old = define({ users, nextId: length, banner: "" });
  const renamed = define({ accounts: new Map(), nextId: 0, banner: "" }, rename);
  const { run, node, nodes, powerCycle } = await startCluster(old.create);
  await run(old.client(node(1)).drop("banner"));
  await powerCycle([1, 2, 3], 0, renamed.create);
  for (const one of nodes)
    expect(await run(renamed.client(one).all())).toEqual({ accounts: users, nextId: length });
});

it("shows no initial value to any migration, and adds new fields after the last", async () => {
  const seen: string[] = [];
  const record: Migration = (state) => void seen.push(JSON.stringify(state));
  const initial = { limits: { a: 0, b: 2 }, added: [3] };
  expect(await migrate({ limits: { a: 1 } }, initial, record, record)).toEqual({
    limits: { a: 1, b: 2 },
    added: [3],
  });
  expect(seen).toEqual(Array(2).fill('{"limits":{"a":1}}'));
});

it.each<[string, object, object, ...Migration[]]>([
  ['dropped "a", and the field "b" is missing', { a: 1 }, { b: 0 }, () => ({})],
  ['dropped "a", and the field "b" is undefined', { a: 1 }, { b: 0 }, ({ typo }) => ({ b: typo })],
  [
    'dropped "a", and the field "b" is NaN',
    { a: 1 },
    { b: 0 },
    ({ typo }) => ({ b: Number(typo) }),
  ],
  ['dropped "a", and the field "c" is missing', { a: 1 }, { c: 0 }, () => ({ a: undefined })],
  ['dropped "a", and the field "a" is missing', { a: 1 }, { a: 0 }, () => ({})],
  ['dropped "n.a", and the field "n.b"', { n: { a: 1 } }, { n: { b: 0 } }, () => ({ n: {} })],
  ['dropped "a", and the field "n.a"', { a: 1, n: {} }, { n: { a: 0 } }, ({ n }) => ({ n })],
  ['dropped "n", and the field "n.a"', { n: 1 }, { n: { a: 0 } }, () => ({ n: {} })],
  ['dropped the old state, and the field "a"', new Set([1]), { a: 0 }, () => ({})],
  ['dropped "b", and the field "c"', {}, { c: 0 }, () => ({ b: 1 }), () => ({})],
  ['dropped "a" from the definition but not from the state', { a: 1 }, { b: 0 }, () => undefined],
  ['dropped "n.a" from the definition', { n: { a: 1 } }, { n: { b: 0 } }, () => undefined],
  ['field "b" is NaN', { a: 1 }, { a: 0, b: 0 }, ({ a, b }) => ({ a, b: Number(b) + 1 })],
  [
    "also returned an object",
    { n: {} },
    { n: {} },
    ({ n }) => Object.assign(n as never, { n: {} }),
  ],
  [
    '"a" is an array, but the definition has a Map',
    { a: new Map() },
    { a: new Map() },
    () => ({ a: [] }),
  ],
  ['dropped "a", and the field "d"', { a: [1] }, { d: [] }, () => ({ a: null })],
  ["is an array, but the definition has a Map", new Map(), new Map(), () => []],
  [
    '"a" is an object, but the definition has a date',
    { a: new Date(1) },
    { a: new Date(0) },
    () => ({ a: {} }),
  ],
  [
    '"a" is a date, but the definition has a Map',
    { a: new Date(1) },
    { a: new Map() },
    () => undefined,
  ],
])("refuses a migration: %s", async (message, state, initial, ...steps) => {
  await expect(migrate(state, initial, ...steps)).rejects.toThrow(message);
});

it("accepts a removed field, deleted rows, and a field that is undefined by design", async () => {
  expect(await migrate({ a: 1, b: 2 }, { a: 0 }, ({ a }) => ({ a }))).toEqual({ a: 1 });
  expect(await migrate({ rows: { x: 1 } }, { rows: {}, b: 2 }, () => ({ rows: {} }))).toEqual({
    rows: {},
    b: 2,
  });
  expect(await migrate({ a: undefined }, { b: undefined }, ({ a }) => ({ b: a }))).toStrictEqual({
    b: undefined,
  });
});

it("adds a new field beside a retired one, if the migration converts another", async () => {
  const convert: Migration = (state) => void Object.assign(state, { total: 100 });
  const migrated = await migrate({ total: 1, retired: 2 }, { total: 0, added: 3 }, convert);
  expect(migrated).toEqual({ total: 100, retired: 2, added: 3 });
});

// biome-ignore lint/suspicious/noExplicitAny: a migration reads rows of any shape
type Row = any;
const rebuild = (convert: (row: Row) => unknown) => (rows: Row) =>
  new Map([...rows].map(([id, row]) => [id, convert(row)]));
const edit = (change: (row: Row) => unknown) => (rows: Row) => rows.forEach(change);

describe.each([2, 500])("a migration of %i rows", (length) => {
  // Only the last row has a bonus.
  const createRow = (id: number) => ({
    credits: id + 1,
    tags: ["a"],
    ratio: Number.NaN,
    ...(id === length - 1 && { bonus: 1 }),
  });
  const rows = new Map(Array.from({ length }, (_, id) => [id, createRow(id)]));

  it.each<[string, (rows: Row) => unknown]>([
    ['loses "credits"', rebuild((row) => ({ points: row.credit ?? 0 }))],
    ['loses "credits"', edit((row) => (row.credits = (row.credit ?? 0) * 100))],
    ['loses "tags"', edit((row) => (row.tags = row.tag ?? []))],
    [
      'loses "bonus"',
      edit((row) => {
        row.extra = row.bouns ?? 0;
        delete row.bonus;
      }),
    ],
    ['loses "credits"', rebuild((row) => ({ ...row, credits: (row.credit ?? 0) * 100 }))],
    ['loses "credits"', rebuild(({ credit = 0, ...rest }) => ({ ...rest, credits: credit }))],
    ['loses "tags"', rebuild((row) => Object.assign({}, row, { tags: row.tag ?? [] }))],
    ["stores undefined at state.0.label", edit((row) => (row.label = `${row.credit} credits`))],
    ['reads "isActive"', (all) => new Map([...all].filter(([, row]) => row.isActive))],
    ["stores undefined at state.0.points", rebuild((row) => ({ ...row, points: row.credit }))],
    [
      'drops "credits", and adds "points"',
      rebuild((row) => {
        const { credits: _, ...copy } = { ...row };
        return { ...copy, points: copy.credit };
      }),
    ],
    [
      'drops "credits", and adds "label"',
      rebuild((row) => {
        const { credits: _, ...copy } = cloneState(row);
        return { ...copy, label: `${copy.credit} credits` };
      }),
    ],
    ["stores NaN at state.0.cents", edit((row) => (row.cents = row.dollars * 100))],
    ["stores NaN at state.0.total", edit((row) => (row.total = row.credits + row.bonus))],
    ["stores NaN at state.NaN", (all) => void all.set(Number(all.get(0).tags[0]), {})],
  ])("is refused if it %s", async (message, step) => {
    await expect(migrate(rows, new Map(), step)).rejects.toThrow(message);
  });

  it.each<[string, (rows: Row) => unknown]>([
    ["reads what only some rows have", rebuild((row) => ({ points: row.bonus ?? 0 }))],
    ["tests first", rebuild((row) => ({ note: "note" in row ? row.note : "" }))],
    ["carries an absent property", rebuild((row) => ({ ...row, note: row.note }))],
    ["copies the rest", rebuild((row) => ({ ...cloneState(row), label: row.note ?? "" }))],
    [
      "converts a field that it has also copied",
      rebuild((row) => ({ ...row, credits: row.credits * 100, label: row.note ?? "" })),
    ],
    [
      "renames a field in a copy",
      rebuild((row) => {
        const { credits, ...rest } = { ...row };
        return { ...rest, points: credits, label: row.note ?? "" };
      }),
    ],
    [
      "lists the keys before it converts the last",
      edit((row) => {
        if (Object.keys(row).length > 0 && !row.isExempt) row.ratio = String(row.ratio);
      }),
    ],
    [
      "converts a field in a copy, and renames one that no row has",
      rebuild((row) => {
        const { credits, comment, ...copy } = { ...row };
        return { ...copy, cents: credits * 100, note: comment };
      }),
    ],
    ["moves a stored NaN", rebuild(({ ratio }) => ({ share: ratio }))],
    [
      "adds a default and deletes a field",
      edit((row) => {
        row.note ??= "-";
        delete row.tags;
      }),
    ],
    ["moves rows", (all) => new Map([...all].map(([id, row]) => [row.key ?? id + 1, row]))],
    ["serializes", rebuild((row) => JSON.stringify(row))],
  ])("gives the result of plain JavaScript if it %s", async (_what, step) => {
    const copy = structuredClone(rows);
    expect(await migrate(rows, new Map(), step)).toEqual(step(copy) ?? copy);
  });
});

describe("a migration that looks up IDs in an object", () => {
  const people = [{ id: "ada" }, { id: "bob" }];
  const roles = { ada: "admin", deleted: "guest" };

  it.each<[string, object, (state: Row) => unknown]>([
    [
      "and drops a row that no ID refers to",
      { people, roles },
      (old) => ({ people: old.people.map(({ id }: Row) => ({ id, role: old.roles[id] ?? "" })) }),
    ],
    [
      "and stores undefined for a missing one",
      { people: new Map([1, 2].map((id) => [id, {}])), roles: { 1: "admin" } },
      (old) => {
        for (const [id, row] of old.people) row.role = old.roles[id];
      },
    ],
    [
      "that is empty",
      { people, roles: {} },
      (old) => {
        for (const row of old.people) row.role = old.roles[row.id];
      },
    ],
  ])("is accepted %s", async (_what, state, step) => {
    const copy = structuredClone(state);
    expect(await migrate(state, {}, step)).toEqual(step(copy) ?? copy);
  });

  it("is told from one whose misspelled name is also a stored value", async () => {
    const ledger = new Map([[1, { type: "credit", credits: 5 }]]);
    const step = rebuild((row) => ({ type: row.type, points: row.credit ?? 0 }));
    await expect(migrate(ledger, new Map(), step)).rejects.toThrow('loses "credits"');
  });
});

const users = { admin: { role: "admin" }, bob: { role: "guest" } };
it("accepts a declared field that is undefined beside a dropped one", async () => {
  const step: Migration = () => ({ settings: { theme: undefined } });
  const initial = { settings: { theme: undefined } };
  expect(await migrate({ settings: { color: "red" } }, initial, step)).toEqual(initial);
});

const withoutPrototype = (value: object): object => Object.assign(Object.create(null), value);
const manyUsers = Object.fromEntries(Array.from({ length: 2_000 }, (_, id) => [`u${id}`, {}]));

it.each<[string, object, object, (state: never) => unknown]>([
  ["a table", users, {}, (all: typeof users) => (all.admin ??= { role: "admin" })],
  ["a large table", { ...users, ...manyUsers }, {}, (all: typeof users) => all.admin],
  ["a table without a prototype", withoutPrototype(users), {}, (all: typeof users) => all.admin],
  ["its only table", { users }, {}, (all: { users: typeof users }) => all.users.admin],
  [
    "a table with one row",
    { admin: users.admin },
    {},
    (all: typeof users) => (all.admin ??= { role: "" }),
  ],
  ["declared fields", { n: 1, last: { n: 0 } }, { n: 0 }, (all: { last: object }) => all.last],
  ["an array", [[1], [2]], [], (all: number[][]) => all[0]],
  [
    "a Map",
    new Map([1, 2].map((id) => [id, new Map()])),
    new Map(),
    (all: Map<number, object>) => all.get(1),
  ],
])("refuses a migration that returns one part of %s", async (_what, state, initial, step) => {
  await expect(migrate(state, initial, step as Migration)).rejects.toThrow("returned one part");
});

it("refuses the result of a splice that removes nothing", async () => {
  const trim = (list: number[]) => list.splice(100);
  await expect(migrate([1, 2], [], trim as never)).rejects.toThrow("also returned an object");
});

it("accepts a copy of a part, and a part of the newly declared kind", async () => {
  expect(await migrate({ users }, {}, (old) => cloneState(old.users))).toEqual(users);
  expect(await migrate({ users, n: 1 }, {}, (old) => Object.assign({}, old.users))).toEqual(users);
  expect(await migrate({ ids: [1], n: 1 }, [], (old) => old.ids)).toEqual([1]);
  await expect(migrate({ ids: [1], n: 1 }, {}, (old) => old.ids)).rejects.toThrow("is an array");
});

it("copies an object that a migration stores twice, unless it may be a reference", async () => {
  const index: Migration = ({ a }) => ({ a: { first: a }, b: a });
  await expect(async () => migrate({ a: {} }, { a: {}, b: {} }, index)).rejects.toThrow(
    "state.b is the same object as state.a.first",
  );
  const split: Migration = ({ a }) => ({ a, b: a });
  const change: Migration = ({ b }) => void Object.assign(b as never, { n: 2 });
  expect(await migrate({ a: { n: 1 } }, { a: {}, b: {} }, split, change)).toEqual({
    a: { n: 1 },
    b: { n: 2 },
  });
});

it("refuses only the states that need a deleted migration, or a later version", () => {
  const migrations = { 3: () => undefined };
  const { testClient } = defineStateMachine({
    name: "a",
    version: 3,
    migrations,
    state: {},
    commands: {},
    queries: {},
  });
  for (const version of [2, 3]) expect(() => testClient({ version, state: {} })).not.toThrow();
  expect(() => testClient({ version: 1, state: {} })).toThrow("no migrations[2]");
  expect(() => testClient({ version: 4, state: {} })).toThrow("version");
  expect(() => testClient({ state: {} } as never)).toThrow("stored.version");
});

const base = { name: "app", commands: { run: () => 0 }, queries: {} };

it("keeps a node unready and following if its kind of state changes without a version", async () => {
  const old = defineStateMachine({ ...base, state: {} });
  const { run, node, restart, world } = await startCluster(old.create);
  await run(old.client(node(1)).run());
  await restart(2, defineStateMachine({ ...base, release: 1, state: new Map() }).create);
  await world.runFor(8_000);
  expect(node(2).status()).toMatchObject({
    cannotUseState: true,
    alarms: [{ type: "deployStuck" }],
  });
  await run(old.client(node(1)).run());
});

it("runs no call of an older version that needs a higher release", async () => {
  const hotfix = defineStateMachine({ ...base, state: {}, release: 5 });
  const next = defineStateMachine({
    ...base,
    state: {},
    release: 4,
    version: 2,
    minCallerVersion: 1,
  });
  const { run, node } = await startCluster(next.create, { size: 1 });
  await expect(run(hotfix.client(node(1)).run())).rejects.toThrow("needs version 1, release 5");
});
