import { setTimeout as sleep } from "node:timers/promises";
import {
  type CronRun,
  coordination,
  topic,
  withCron,
} from "../../packages/extensions/coordination/src/index.ts";
import { defineStore, type Table, table } from "../../packages/extensions/store/src/index.ts";

/** The number of rows that each migration converts. */
export const migratedRows = 200;

export const messages = topic<number>("messages");

/** A job's group, and its position in that group from 1. */
export interface Step {
  readonly group: number;
  readonly position: number;
}

const tables = {
  /** The last position that was enqueued, by group. */
  enqueued: table<number, number>(),
  /** The last position that committed, by group, and the first violation of their order. */
  committed: table<{ position: number; violation: string | null }, number>(),
  /** How often the cron job ran, by its scheduled second. */
  runs: table<number, number>(),
  /** How often each row was migrated. */
  migrated: table<number, number>(),
};

/** Converts 20 rows, so that a fault can interrupt the migration between two steps. */
function migrate(
  { db }: { db: { migrated: Pick<Table<number, number>, "get" | "set"> } },
  from = 0,
): number | undefined {
  const end = from + 20;
  for (let row = from; row < end; row++) db.migrated.set(row, (db.migrated.get(row) ?? 0) + 1);
  return end < migratedRows ? end : undefined;
}

/** The run's store: keys, locks, jobs, a topic, a cron job and a migration to each version. */
export function defineApplication(version: number) {
  const versions = Array.from({ length: version - 1 }, (_, index) => index + 2);
  const store = defineStore({
    name: "chaos",
    version,
    migrations: Object.fromEntries(
      versions.map((to) => [to, { from: { migrated: tables.migrated }, step: migrate }]),
    ),
    include: [coordination(), messages],
    tables,
    commands: {
      now: ({ now }) => now,
      count({ db }, { scheduledAt }: CronRun) {
        db.runs.set(scheduledAt / 1_000, (db.runs.get(scheduledAt / 1_000) ?? 0) + 1);
      },
      submit(context, group: number): Step {
        const step = { group, position: (context.db.enqueued.get(group) ?? 0) + 1 };
        context.db.enqueued.set(group, step.position);
        context.enqueue("step", step, { group: `${group}` });
        return step;
      },
      finish({ db }, { group, position }: Step) {
        const last = db.committed.get(group) ?? { position: 0, violation: null };
        const violation =
          position === last.position + 1 ? null : `${position} after ${last.position}`;
        db.committed.set(group, { position, violation: last.violation ?? violation });
      },
    },
    queries: {
      committed: ({ db }) => db.committed.range({ limit: 1_000 }),
      runs: ({ db }, after: number) => db.runs.range({ gt: after, limit: 1_000 }),
      migrated: ({ db }) => ({ version, rows: db.migrated.range({ limit: 1_000 }) }),
    },
    jobs: {
      step: {
        maxAttempts: 100,
        retryDelayMs: 100,
        // It takes long enough that most faults interrupt a job.
        run: (step: Step, { complete }) => sleep(300).then(() => complete.finish(step)),
      },
    },
  });
  return withCron(store, { count: { schedule: "* * * * * *", missed: "all" } });
}

export type Application = ReturnType<typeof defineApplication>;
