import { type CronRun, coordination, withCron } from "../../packages/coordination/src/index.js";
import { type CommandContext, defineStore, table } from "../../packages/store/src/index.js";

/** The number of rows that each migration converts. */
export const migratedRows = 200;

const tables = {
  /** How often the cron job ran, by its scheduled second. */
  runs: table<number, number>(),
  /** How often each row was migrated. */
  migrated: table<number, number>(),
};

/** Converts 20 rows, so that a fault can interrupt the migration between two steps. */
function migrate({ db }: CommandContext<typeof tables>, from = 0): number | undefined {
  const end = from + 20;
  for (let row = from; row < end; row++) db.migrated.set(row, (db.migrated.get(row) ?? 0) + 1);
  return end < migratedRows ? end : undefined;
}

/** The store of the run: keys and locks, a cron job, and a migration to each version. */
export function defineApplication(version: number) {
  const versions = Array.from({ length: version - 1 }, (_, index) => index + 2);
  const store = defineStore({
    name: "chaos",
    version,
    migrations: Object.fromEntries(versions.map((to) => [to, migrate])),
    include: [coordination()],
    tables,
    commands: {
      now: ({ now }) => now,
      count({ db }, { scheduledAt }: CronRun) {
        db.runs.set(scheduledAt / 1_000, (db.runs.get(scheduledAt / 1_000) ?? 0) + 1);
      },
    },
    queries: {
      runs: ({ db }, after: number) => db.runs.range({ gt: after, limit: 1_000 }),
      migrated: ({ db }) => ({ version, rows: db.migrated.range({ limit: 1_000 }) }),
    },
  });
  return withCron(store, { count: { schedule: "* * * * * *", missed: "all" } });
}

export type Application = ReturnType<typeof defineApplication>;
