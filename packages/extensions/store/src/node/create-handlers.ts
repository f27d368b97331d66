import { defaultMaxEntryBytes } from "@octopii/common";
import { maxReadRows } from "../data/tables/row-range.ts";
import type { StoreDefinition } from "../definition/definition.ts";
import { getPolicy } from "../definition/job-settings.ts";
import { type GuardDependencies, Handlers } from "../execution/executor/handlers.ts";
import { getRecoveryRevision } from "../features/feed/recovery.ts";
import type { JobHost } from "../features/jobs/job-rows.ts";
import { Enqueuer, JobCommands, JobQueries } from "../features/jobs/job-table.ts";
import { cancelTimer, scheduleTimer } from "../features/timers/queue.ts";
import { readSettings } from "../schema/manifest.ts";

/** How much one call of a worker may write, which keeps its transaction short. */
const maxJobCallBytes = 128 * 1024;

/** Binds a definition's handlers to contexts with randomness, timers and jobs. */
export function createHandlers(
  definition: StoreDefinition,
  settings: Omit<JobHost, "jobs" | "release" | "policies" | "maxCallBytes"> & {
    readonly maxEntryBytes: number;
  },
  guard: GuardDependencies,
): { handlers: Handlers; jobHost: JobHost } {
  const { jobs } = definition;
  const { random, releaseGate, maxEntryBytes } = settings;
  const jobHost: JobHost = {
    ...settings,
    jobs,
    release: releaseGate.release,
    policies: new Map(Object.entries(jobs).map(([name, job]) => [name, getPolicy(job)])),
    maxCallBytes: Math.min(maxJobCallBytes, maxEntryBytes / 4),
  };
  const handlers: Handlers = new Handlers(
    definition,
    {
      forQuery: (view) => ({
        jobs: new JobQueries(view, jobHost),
        getRecoveryRevision: () => getRecoveryRevision(view),
        getSettings: (name) => readSettings(view, name),
      }),
      withCommand: (tx, run) =>
        Enqueuer.run(tx, jobHost, (enqueuer) =>
          run({
            random() {
              tx.checkOpen();
              return random.uint32() / 2 ** 32;
            },
            schedule(timer, command, input) {
              handlers.checkCommand(command, input);
              scheduleTimer(tx, random, timer, command, input);
            },
            getRecoveryRevision: () => getRecoveryRevision(tx),
            getSettings: (name) => readSettings(tx, name),
            cancel: (key) => cancelTimer(tx, key),
            enqueue: (name, input, options) => enqueuer.enqueue(name, input, options),
            jobs: new JobCommands(tx, jobHost, enqueuer),
          }),
        ),
    },
    guard,
    // A handler that may write more also needs to read more.
    Math.floor(maxReadRows * Math.max(1, maxEntryBytes / defaultMaxEntryBytes)),
  );
  return { handlers, jobHost };
}
