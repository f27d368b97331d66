// Customers skip releases. Whichever they deploy, the last release must find the same state.
import { defaultMaxEntryBytes, noopLogger } from "@octopii/common";
import { createRandom } from "@octopii/testing";
import { expect, it } from "vitest";
import { defineStateMachine, type Migration, type Restorable } from "../../src/index.ts";
import { type ExecutorHooks, getExecutorHooks } from "../../src/types/executor-hooks.ts";
import { copySnapshot } from "../support/typed-replica.ts";

type Random = ReturnType<typeof createRandom>;
// biome-ignore lint/suspicious/noExplicitAny: each release has another shape
type State = Record<string, any>;

interface Release {
  readonly state: State;
  readonly migrations: readonly Migration[];
  /** What the deploy of this release does to the declared fields, in plain JavaScript. */
  readonly model: (state: State) => void;
}

/** Deploys the releases in order on one replica. The first stores `stored` with a command. */
async function deploy(releases: readonly Omit<Release, "model">[], stored: State): Promise<State> {
  let previous: Restorable | undefined;
  let result: State = {};
  for (const { state, migrations } of releases) {
    const definition = defineStateMachine({
      name: "app",
      version: 1 + migrations.length,
      state,
      migrations: Object.fromEntries(migrations.map((one, at) => [at + 2, one])),
      commands: { store: (all, fields: State) => void Object.assign(all, fields) },
      queries: { all: (all) => all },
    });
    const machine = definition.create();
    const hooks = getExecutorHooks(machine) as ExecutorHooks;
    hooks.attach({
      maxEntryBytes: defaultMaxEntryBytes,
      clock: { now: () => 0 },
      logger: noopLogger,
    });
    if (previous) await copySnapshot(previous, machine);
    const commit = async (entry: Uint8Array) => machine.apply(entry, { index: 1, term: 1 });
    await commit(hooks.executeMigration(true));
    const calls = definition.client({
      propose: (call) => commit(hooks.execute(call, true)),
      query: async (call) => machine.query(call),
    });
    if (!previous) await calls.store(stored);
    result = await calls.all();
    previous = machine;
  }
  return result;
}

/** A state has numbers and maps of rows, at the top and in `settings`. */
const getScope = (state: State, isNested: boolean): State => (isNested ? state.settings : state);

const listNames = (scope: State): string[] =>
  Object.keys(scope).filter((key) => key !== "settings");

function scale(value: number | Map<number, { amount: number }>, factor: number) {
  if (typeof value === "number") return value * factor;
  return new Map([...value].map(([id, row]) => [id, { amount: row.amount * factor }]));
}

function drawRelease(previous: Release, random: Random, newName: string): Release {
  const state = structuredClone(previous.state);
  const isNested = random.chance(1, 3);
  const scope = getScope(state, isNested);
  const names = listNames(scope);
  const kinds = ["add", "add", "retire", "rename", "drop", "convert", "convert"] as const;
  const kind = names.length < 2 ? "add" : random.pick(kinds);
  const name = kind === "add" ? newName : random.pick(names);
  // A conversion reads another field, whose value may be the default of a skipped release.
  const factor = random.pick([...names.filter((key) => typeof scope[key] === "number"), "none"]);
  const value = random.chance(1, 4) ? new Map([[0, { amount: 7 }]]) : random.between(2, 9);
  const edit = (fields: State): void => {
    if (kind === "add") fields[name] = structuredClone(value);
    else if (kind === "convert") fields[name] = scale(fields[name], fields[factor] ?? 100);
    else {
      if (kind === "rename") fields[newName] = fields[name];
      delete fields[name];
    }
  };
  edit(scope);
  const model = (all: State) => edit(getScope(all, isNested));
  if (kind === "add" || kind === "retire") return { ...previous, state, model };
  const rebuild = (old: State): State => {
    const copy = { ...old, settings: { ...old.settings } };
    model(copy);
    return copy;
  };
  const run = random.chance(1, 2) ? model : rebuild;
  const migrations = [...previous.migrations, { from: previous.state, run }];
  return { state, migrations, model };
}

/** A retired field stays in the state, but only if a release that had it was deployed. */
const pickDeclared = (state: State, declared: State): State =>
  Object.fromEntries(
    Object.keys(declared).map((key) => [
      key,
      key === "settings" ? pickDeclared(state[key], declared[key]) : state[key],
    ]),
  );

const seeds = Array.from({ length: 40 }, (_, seed) => seed);

it.each(seeds)("ends with the same state after each subset of chain %i", async (seed) => {
  const random = createRandom(`chain ${seed}`);
  const state = { total: 0, rows: new Map(), settings: { rate: 1, limit: 1 } };
  const first: Release = { state, migrations: [], model: () => undefined };
  const later: Release[] = [];
  for (let at = 0; at < 6; at++) later.push(drawRelease(later.at(-1) ?? first, random, `f${at}`));
  const last = later.pop() as Release;
  const length = random.pick([3, 100]);
  const rows = new Map(Array.from({ length }, (_, id) => [id, { amount: id + 1 }]));
  const stored = { total: 11, rows, settings: { rate: 13, limit: 17 } };
  const expected = structuredClone(stored);
  for (const { model } of [...later, last]) model(expected);
  for (let subset = 0; subset < 2 ** later.length; subset++) {
    const releases = [first, ...later.filter((_, at) => (subset >> at) & 1), last];
    const result = await deploy(releases, stored);
    expect(pickDeclared(result, last.state), `subset ${subset}`).toEqual(expected);
  }
});

// These functions follow the manual of 0.1.0, and `expected` is what 0.1.0 stores. The upgrade step
// only wraps each in migration(), with the state of the release before it.
function addSecondMap({ accounts, ...rest }: State): State {
  return { ...rest, oldAccounts: accounts, accounts: new Map() };
}
function dropOldMap(state: State): void {
  for (const [id, { dollars }] of state.oldAccounts)
    state.accounts.set(id, { cents: 100 * dollars });
  delete state.oldAccounts;
}
function convertRows({ accounts }: State): void {
  for (const [id, { dollars }] of accounts) accounts.set(id, { cents: 100 * dollars });
}
function chargeFee(state: State): void {
  for (const account of state.accounts.values()) account.cents -= state.fee ?? 25;
}
const v1 = { accounts: new Map(), nextId: 0 };

it.each([
  {
    name: "two maps",
    states: [v1, { ...v1, oldAccounts: new Map() }, v1],
    runs: [addSecondMap, dropOldMap],
    expected: { accounts: new Map([[1, { cents: 300 }]]), nextId: 2 },
  },
  {
    name: "initial values",
    states: [v1, { ...v1, fee: 25 }, { ...v1, fee: 25, limits: { daily: 5 } }],
    runs: [convertRows, chargeFee],
    expected: {
      accounts: new Map([[1, { cents: 275 }]]),
      nextId: 2,
      fee: 25,
      limits: { daily: 5 },
    },
  },
])("gives the state of 0.1.0 after the upgrade step: $name", async ({ states, runs, expected }) => {
  const migrations = runs.map((run, at) => ({ from: states[at] as State, run }));
  const releases = states.map((state, at) => ({ state, migrations: migrations.slice(0, at) }));
  const stored = { accounts: new Map([[1, { dollars: 3 }]]), nextId: 2 };
  expect(await deploy(releases, stored)).toEqual(expected);
  expect(await deploy(releases.toSpliced(1, 1), stored)).toEqual(expected);
});
