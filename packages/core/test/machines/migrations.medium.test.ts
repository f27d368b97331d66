import { inspect } from "node:util";
import { noopLogger } from "@octopii/common";
import { runContained } from "@octopii/machine-common";
import { type ClusterSettings, startCluster } from "@octopii/test-helpers/simulated-cluster";
import { describe, expect, it, onTestFinished, vi } from "vitest";
import { CoreError, cloneState, defineStateMachine, type Migration } from "../../src/index.ts";
import { Executor } from "../../src/replication/executor/executor.ts";

type Run = (state: Record<string, never>) => unknown;

const define = (state: object, ...steps: Migration[]) =>
  defineStateMachine({
    name: "app",
    version: 1 + steps.length,
    state,
    migrations: Object.fromEntries(steps.map((step, at) => [at + 2, step])),
    commands: { drop: (all, key: string) => Reflect.deleteProperty(all, key) },
    queries: { all: (all) => all },
  });

const migrateFrom = async (state: object, initial: object, ...steps: Migration[]) =>
  define(initial, ...steps)
    .testClient({ version: 1, state })
    .all();

/** Runs one migration, whose `from` has exactly the stored fields. */
const migrate = (state: object, initial: object, run: Run) =>
  migrateFrom(state, initial, { from: state, run });

const rename: Run = ({ users, ...rest }) => ({ accounts: users, ...rest });

it.each([20, 2_000])("renames a map of %i rows on a cluster", async (length) => {
  const users = new Map(Array.from({ length }, (_, id) => [id, { name: `user ${id}` }]));
  const old = define({ users, nextId: length, banner: "" });
  const from = { users: new Map(), nextId: 0, banner: "" };
  const renamed = define({ accounts: new Map(), nextId: 0, banner: "" }, { from, run: rename });
  const { run, node, nodes, powerCycle } = await startCluster(old.create);
  await run(old.client(node(1)).drop("banner"));
  await powerCycle([1, 2, 3], 0, renamed.create);
  for (const one of nodes)
    expect(await run(renamed.client(one).all())).toEqual({ accounts: users, nextId: length });
});

it("keeps the guests if the release that added the setting was skipped", async () => {
  const users = new Map(Array.from({ length: 100 }, (_, id) => [id, { isGuest: id % 2 === 0 }]));
  const from = { users: new Map<number, { isGuest: boolean }>(), keepsGuests: true };
  const removeGuests = {
    from,
    run({ users, keepsGuests }) {
      for (const [id, user] of users) if (user.isGuest && !keepsGuests) users.delete(id);
    },
  } satisfies Migration<typeof from>;
  const first = define({ users });
  const third = define({ ...from, keepsGuests: false }, removeGuests);
  const { run, node, powerCycle } = await startCluster(first.create);
  await run(first.client(node(1)).all());
  await powerCycle([1, 2, 3], 0, third.create);
  expect(await run(third.client(node(2)).all())).toEqual({ users, keepsGuests: true });
});

it("shows each migration the initial values of its from, and none of a later version", async () => {
  const seen: string[] = [];
  const run = (state: object) => void seen.push(JSON.stringify(state));
  const initial = { limits: { a: 0, b: 0, c: 0, d: 4 }, added: [5] };
  const steps = [
    { a: 0, b: 2 },
    { a: 0, b: 0, c: 3 },
  ].map((limits) => ({ from: { limits }, run }));
  expect(await migrateFrom({ limits: { a: 1 } }, initial, ...steps)).toEqual({
    limits: { a: 1, b: 2, c: 3, d: 4 },
    added: [5],
  });
  expect(seen).toEqual(['{"limits":{"a":1,"b":2}}', '{"limits":{"a":1,"b":2,"c":3}}']);
});

describe("a stored field that from omits", () => {
  const stored = { a: 1, extra: 2, n: { b: 3, extra: 4 } };
  const from = { a: 0, n: { b: 0 } };
  const keep = { from, run: (old) => ({ ...old, a: old.a * 10 }) } satisfies Migration<typeof from>;
  const dropTop = { from, run: ({ a, n }) => ({ a, n }) } satisfies Migration<typeof from>;
  const dropNested = { from, run: (old) => ({ ...old, n: { b: old.n.b } }) } satisfies Migration<
    typeof from
  >;

  it("is carried over", async () => {
    expect(await migrateFrom(stored, from, keep, keep)).toEqual({ ...stored, a: 100 });
  });

  it.each<[string, ...Migration[]]>([
    ['migrations[2] drops the stored field "extra"', dropTop],
    ['migrations[2] drops the stored field "n.extra"', dropNested],
    ['migrations[3] drops the stored field "extra"', keep, dropTop],
    ['migrations[3] drops the stored field "n.extra"', keep, dropNested],
  ])("must not be dropped: %s", async (message, ...steps) => {
    await expect(migrateFrom(stored, from, ...steps)).rejects.toThrow(
      `${message}, which its from omits. Declare the field in from`,
    );
  });

  it("must not be dropped if only a skipped release has stored it", async () => {
    const add = { from, run: (old) => ({ ...old, sum: old.a + old.n.b }) } satisfies Migration<
      typeof from
    >;
    await expect(migrateFrom(from, { ...from, sum: 0 }, add, dropTop, keep)).rejects.toThrow(
      'migrations[3] drops the stored field "sum"',
    );
  });

  it("may be dropped once it is declared, or with the declared object that has it", async () => {
    const drop = { from: { ...from, extra: 0 }, run: ({ a }: typeof from) => ({ a }) };
    expect(await migrateFrom(stored, { a: 0 }, drop)).toEqual({ a: 1 });
  });

  it("is no row of an object that from declares as empty", async () => {
    const clear = { from: { rows: {} }, run: () => ({ rows: {} }) };
    expect(await migrateFrom({ rows: { x: 1 } }, { rows: {} }, clear)).toEqual({ rows: {} });
  });
});

it.each([
  ['"total" was declared as a number, but migrations[2].from has a string', { total: "" }],
  ["The state is an object, but migrations[2].from has a Map", new Map()],
  ['drops the stored field "total"', {}],
])("keeps a node unready if from does not fit the stored state: %s", async (message, from) => {
  const old = define({ total: 1 });
  const logger = { ...noopLogger, error: vi.fn() };
  const { run, node, restart, world } = await startCluster(old.create, {
    dependencies: { logger },
  });
  await world.runFor(3_000);
  await restart(2, define({ count: 0 }, { from, run: () => ({ count: 0 }) }).create);
  await world.runFor(8_000);
  expect(node(2).status()).toMatchObject({ cannotUseState: true });
  expect(inspect(logger.error.mock.calls, { depth: 4 })).toContain(message);
  expect(await run(old.client(node(1)).all())).toEqual({ total: 1 });
});

it.each<[string, object, object, Run]>([
  ['stores undefined in the field "b"', { a: 1 }, { b: 0 }, ({ typo }) => ({ b: typo })],
  ["stores NaN at state.b", { a: 1 }, { b: 0 }, ({ typo }) => ({ b: Number(typo) })],
  ['drops the field "a"', { a: 1 }, { a: 0 }, () => ({})],
  ['drops the field "n.a"', { n: { a: 1 } }, { n: { a: 0 } }, () => ({ n: {} })],
  [
    "also returned an object",
    { n: {} },
    { n: {} },
    ({ n }) => Object.assign(n as never, { n: {} }),
  ],
  [
    '"a" is an array, but the next version declares a Map',
    { a: new Map() },
    { a: new Map() },
    () => ({ a: [] }),
  ],
  ["is an array, but the next version declares a Map", new Map(), new Map(), () => []],
  [
    '"a" is an object, but the next version declares a date',
    { a: new Date(1) },
    { a: new Date(0) },
    () => ({ a: {} }),
  ],
  [
    '"a" is a date, but the next version declares a Map',
    { a: new Date(1) },
    { a: new Map() },
    () => undefined,
  ],
])("refuses a migration: %s", async (message, state, initial, run) => {
  await expect(migrate(state, initial, run)).rejects.toThrow(message);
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

it("adds a field of a later release after a rename, and stores any text", async () => {
  const hint = "Avoid undefined behaviour";
  const migrated = await migrate({ a: 1 }, { b: 0, hint: "", later: 2 }, ({ a }) => ({
    b: a,
    hint,
  }));
  expect(migrated).toEqual({ b: 1, hint, later: 2 });
});

it("adds a new field beside a retired one, if the migration converts another", async () => {
  const convert: Run = (state) => void Object.assign(state, { total: 100 });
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
    ["stores NaN at state.0.cents", edit((row) => (row.cents = row.dollars * 100))],
    ["stores NaN at state.0.total", edit((row) => (row.total = row.credits + row.bonus))],
    ["stores NaN at state.NaN", (all) => void all.set(Number(all.get(0).tags[0]), {})],
  ])("is refused if it %s", async (message, step) => {
    await expect(migrate(rows, new Map(), step)).rejects.toThrow(message);
  });

  it.each<[string, (rows: Row) => unknown]>([
    ["reads what only some rows have", rebuild((row) => ({ points: row.bonus ?? 0 }))],
    ["carries an absent property", rebuild((row) => ({ ...row, note: row.note }))],
    ["copies the rest", rebuild((row) => ({ ...cloneState(row), label: row.note ?? "" }))],
    ["replaces a field with one that no row has", rebuild((row) => ({ note: row.comment }))],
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

const users = { admin: { role: "admin" }, bob: { role: "guest" } };
it("accepts a declared field that is undefined beside a dropped one", async () => {
  const step: Run = () => ({ settings: { theme: undefined } });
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
  await expect(migrate(state, initial, step as Run)).rejects.toThrow("returned one part");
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
  const index: Run = ({ a }) => ({ a: { first: a }, b: a });
  await expect(async () => migrate({ a: {} }, { a: {}, b: {} }, index)).rejects.toThrow(
    "state.b is the same object as state.a.first",
  );
  const split: Run = ({ a }) => ({ a, b: a });
  const change: Run = ({ b }) => void Object.assign(b as never, { n: 2 });
  const initial = { a: {}, b: {} };
  const steps = [
    { from: { a: {} }, run: split },
    { from: initial, run: change },
  ];
  expect(await migrateFrom({ a: { n: 1 } }, initial, ...steps)).toEqual({
    a: { n: 1 },
    b: { n: 2 },
  });
});

it("refuses only the states that need a deleted migration, or a later version", () => {
  const migrations = { 3: { from: {}, run: () => undefined } };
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

describe("on the only voter", () => {
  const from = { count: 1 };

  async function deploy(
    convert: (state: typeof from) => unknown,
    settings: ClusterSettings = {},
    beforeRestart?: () => void,
  ) {
    const old = define(from);
    const cluster = await startCluster(old.create, { size: 1, ...settings });
    await cluster.run(old.client(cluster.node(1)).all());
    beforeRestart?.();
    const next = define(from, { from, run: convert });
    await cluster.restart(1, next.create);
    await cluster.world.runFor(3_000);
    return { ...cluster, old, next };
  }

  it("runs a migration once, and becomes ready", async () => {
    const convert = vi.fn(({ count }: typeof from) => ({ count: 10 * count }));
    const { run, node, next } = await deploy(convert);
    expect(node(1).status().cannotUseState).toBeUndefined();
    expect(await run(next.client(node(1)).all())).toEqual({ count: 10 });
    expect(convert).toHaveBeenCalledOnce();
  });

  it("stays unready after a failure, which changes nothing", async () => {
    const convert = vi.fn((state: typeof from) => {
      state.count = 2;
      throw new Error("faulty");
    });
    const { run, node, restart, old } = await deploy(convert);
    expect(node(1).status()).toMatchObject({
      cannotUseState: true,
      alarms: [{ type: "deployStuck" }],
    });
    expect(convert).toHaveBeenCalledOnce();
    expect(await run(old.client(await restart(1, old.create)).all())).toEqual({ count: 1 });
  });

  it("tries a failed migration again", async () => {
    const convert = vi.fn(() => ({ count: 2 }));
    convert.mockImplementationOnce(() => JSON.parse("{"));
    const { run, node, world, next } = await deploy(convert);
    await world.runFor(12_000);
    expect(await run(next.client(node(1)).all())).toEqual({ count: 2 });
    expect(node(1).status().alarms).toEqual([]);
  });

  it("stops a migration at the time limit of a trial, which changes nothing", async () => {
    const convert = (state: typeof from) => {
      state.count = 2;
      Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0);
    };
    const settings = { options: { requestTimeoutMs: 100 }, dependencies: { runContained } };
    const { run, node, restart, old } = await deploy(convert, settings);
    expect(node(1).status()).toMatchObject({
      cannotUseState: true,
      alarms: [{ type: "deployStuck", message: expect.stringContaining("within 300 ms") }],
    });
    const client = old.client(await restart(1, old.create));
    expect(await run(client.all(undefined, { timeoutMs: 10_000 }))).toEqual({ count: 1 });
  });

  it("becomes ready through a trial if it cannot commit, and migrates later", async () => {
    const propose = vi.spyOn(Executor.prototype, "proposeMigration");
    onTestFinished(() => propose.mockRestore());
    const refuse = () => propose.mockRejectedValue(new CoreError("OCTOPII_UNAVAILABLE", "refused"));
    const convert = vi.fn(({ count }: typeof from) => ({ count: 10 * count }));
    const { run, node, next } = await deploy(convert, {}, refuse);
    expect(propose.mock.settledResults.at(-1)?.type).toBe("rejected");
    expect(node(1).status().cannotUseState).toBeUndefined();
    expect(convert).toHaveBeenCalledOnce();

    propose.mockRestore();
    expect(await run(next.client(node(1)).all())).toEqual({ count: 10 });
    expect(convert).toHaveBeenCalledTimes(2);
  });
});
