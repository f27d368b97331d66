/** A store whose migration has failed halfway, and a typed machine that has been migrated. */
import assert from "node:assert/strict";
import { defineStateMachine } from "../../../packages/core/src/index.ts";
import {
  defineStore,
  type Migration,
  table,
} from "../../../packages/extensions/store/src/index.ts";
import type { SimulatedProcess } from "../../../packages/testkit/testing/src/index.ts";
import type { Format } from "../fixture.ts";
import { defineDisk, getNodeOptions, sleep, startNode, startStore } from "../simulation.ts";

type Price = { readonly amount: number; readonly factor?: number };

const validate = (price: unknown) => ({ value: { factor: 100, ...(price as Price) } });
const schema = { "~standard": { version: 1, vendor: "fixture", validate } } as const;

const tables = { fees: table<Price, number>(), prices: table<Price, number>() };
/** The release that added the default was skipped, so the migration first writes it. */
const from = { fees: table<Price, number>(schema), prices: table<Price, number>(schema) };
type PriceMigration = Migration<typeof from, typeof tables>;

const defineShop = (migration?: PriceMigration) =>
  defineStore({
    name: "shop",
    tables,
    ...(migration && { version: 2, migrations: { 2: migration } }),
    commands: {
      fill({ db }, count: number) {
        db.fees.set(0, { amount: 7 });
        for (let key = 0; key < count; key++) db.prices.set(key, { amount: key });
      },
    },
    queries: { list: ({ db }) => [...db.fees.range(), ...db.prices.range()] },
  });

/** A second conversion of a row would multiply it again. */
const convert = ({ amount, factor = Number.NaN }: Price): Price => ({ amount: amount * factor });

/** @param failsAt - The key of the price at which the migration throws. */
const createRows = (failsAt?: number): PriceMigration => ({
  from,
  rows: {
    fees: convert,
    prices(price, { key }) {
      assert.notEqual(key, failsAt);
      return convert(price);
    },
  },
});

const createStep = (failsAt?: number): PriceMigration => ({
  from,
  step({ db }, key = 0) {
    assert.notEqual(key, failsAt);
    // The stored progress says that the rows have received the defaults of this very `from`.
    // Without it, a converted row would get the default again, or be refused for lacking it.
    assert.equal(db.prices.get(key - 1)?.factor, undefined);
    if (key === 0) db.fees.set(0, convert(db.fees.get(0) as Price));
    const price = db.prices.get(key);
    if (price === undefined) return undefined;
    db.prices.set(key, convert(price));
    return key + 1;
  },
});

const listPrices = async (process: SimulatedProcess, migration: PriceMigration) =>
  (await startStore(process, defineShop(migration), { revealErrors: true })).queries.list();

/**
 * @param count - The number of prices. The migration fails at the last one.
 * @param other - A migration of the other form, and the error with which it must be refused.
 */
function defineHalfMigrated(
  create: (failsAt?: number) => PriceMigration,
  count: number,
  other: { readonly migration: PriceMigration; readonly refusal: RegExp },
): Format {
  return defineDisk(
    async (process, world) => {
      await (await startStore(process, defineShop())).commands.fill(count);
      await assert.rejects(listPrices(process.restart(), create(count - 1)), {
        code: "OCTOPII_STORE_MIGRATION_FAILED",
      });
      await sleep(world, 100);
    },
    async (process) => {
      await assert.rejects(listPrices(process, other.migration), other.refusal);
      const prices = Array.from({ length: count }, (_, key) => [key, 100 * key]);
      assert.deepEqual(
        await listPrices(process.restart(), create()),
        [[0, 700], ...prices].map(([key, amount]) => ({ key, value: { amount } })),
      );
    },
  );
}

/** Its cursor names a converted table, and a row of the next one. A step takes 500 rows. */
export const halfMigratedRows: Format = defineHalfMigrated(createRows, 502, {
  migration: createStep(),
  refusal: /has begun with rows/,
});

export const halfMigratedStep: Format = defineHalfMigrated(createStep, 4, {
  migration: createRows(),
  refusal: /Pass that function as step/,
});

const first = defineStateMachine({
  name: "account",
  state: { dollars: 0, note: "" },
  commands: {
    fill(state) {
      state.dollars = 3;
      state.note = "kept";
    },
  },
  queries: {},
});

/** Its `from` omits `note`, which the stored schema must remember as a field. */
const toCents = {
  from: { dollars: 0 },
  run: ({ dollars, ...rest }: { dollars: number }) => ({ ...rest, cents: 100 * dollars }),
};

const defineLater = (migrations: Record<number, object>) =>
  defineStateMachine({
    name: "account",
    version: 1 + Object.keys(migrations).length,
    state: { cents: 0 },
    migrations: migrations as never,
    commands: { add: (state) => ++state.cents },
    queries: { read: (state) => ({ ...state }) },
  });

async function startAccount(process: SimulatedProcess, migrations: Record<number, object>) {
  const account = defineLater(migrations);
  const options = { ...getNodeOptions(1, 1), revealErrors: true };
  const node = await startNode(process, options, { stateMachine: account.create() });
  return { node, client: account.client(node) };
}

/** The snapshot has version 1, and the log has the migration and a command of version 2. */
export const migratedMachine: Format = defineDisk(
  async (process) => {
    const node = await startNode(process, getNodeOptions(1, 1), { stateMachine: first.create() });
    await first.client(node).fill();
    await node.snapshot();
    await (await startAccount(process.restart(), { 2: toCents })).client.add();
  },
  async (process, world) => {
    const dropsNote = { from: { cents: 0 }, run: ({ cents }: { cents: number }) => ({ cents }) };
    const { node } = await startAccount(process, { 2: toCents, 3: dropsNote });
    await sleep(world, 5_000);
    const alarms = node.status().alarms.map(({ message }) => message);
    assert.match(alarms.join(), /The migration to version 3 failed/);
    const { client } = await startAccount(process.restart(), { 2: toCents });
    assert.deepEqual(await client.read(), { cents: 301, note: "kept" });
  },
);
