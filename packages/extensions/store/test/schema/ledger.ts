import { defineStore, type Migration, table } from "../../src/index.ts";

/** Each version multiplies the unit of `amount` by ten, so a repeated or missed step shows. */
export interface Row {
  readonly amount: number;
  readonly version: number;
  readonly noise: string;
}

const tables = { rows: table<Row>() };

export type Step = NonNullable<Migration<typeof tables, typeof tables>["step"]>;

/** Upgrades five rows in each step. `onStep` may throw. */
export function scale(onStep: (cursor: string | undefined) => void = () => undefined): Step {
  return ({ db }, cursor: string | undefined) => {
    const page = db.rows.page({ limit: 5, cursor });
    for (const { key, value } of page.entries)
      db.rows.set(key, {
        amount: value.amount * 10,
        version: value.version + 1,
        noise: `${Math.random()}`,
      });
    onStep(cursor);
    return page.cursor;
  };
}

export function defineLedger(version: number, steps: Record<number, Step> = {}) {
  const unit = 10 ** (version - 1);
  const check = (row: Row | undefined): number => {
    if (row !== undefined && row.version !== version)
      throw new Error(`Version ${version} read a row of version ${row.version}`);
    return (row?.amount ?? 0) / unit;
  };
  return defineStore({
    name: "ledger",
    version,
    migrations: Object.fromEntries(
      Object.entries(steps).map(([target, step]) => [target, { from: tables, step }]),
    ),
    tables,
    commands: {
      add({ db }, key: string) {
        const amount = (check(db.rows.get(key)) + 1) * unit;
        db.rows.set(key, { amount, version, noise: `${Math.random()} ${Date.now()}` });
        return version;
      },
      addLater: ({ schedule }, key: string) => schedule({ key, afterMs: 3_000 }, "add", key),
    },
    queries: {
      total: ({ db }) => ({
        version,
        total: db.rows.range({ limit: 1_000 }).reduce((sum, { value }) => sum + check(value), 0),
      }),
    },
  });
}

export type Ledger = ReturnType<typeof defineLedger>;
