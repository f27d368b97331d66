import {
  anObject,
  aString,
  checkArgument,
  checkOptions,
  getErrorMessage,
  oneOf,
  text,
} from "@octopii/common";
import {
  type CommandContext,
  defineModule,
  type StoreDefinition,
  StoreError,
  type TableDefinition,
  type TypesOf,
  table,
} from "@octopii/store";
import { Schedule } from "../adapters/schedule.js";

/** When a command runs. */
export interface CronJob {
  /** A cron expression with five fields, or six with seconds first. */
  readonly schedule: string;
  /** An IANA time zone, such as `Europe/Paris`. Default: `UTC`. */
  readonly timeZone?: string;
  /**
   * Handles the times that passed while the cluster had no leader. `latest` runs only the
   * last one, `all` runs each in order, and `skip` runs only those that are at most a minute late.
   * Default: `latest`.
   */
  readonly missed?: "latest" | "all" | "skip";
}

/** The input of a command that runs as a cron job. */
export interface CronRun {
  /** The scheduled time, in milliseconds since the epoch. */
  readonly scheduledAt: number;
}

type AcceptsRun = (context: never, input: CronRun) => unknown;

/** Jobs by the name of their command, which must accept a {@link CronRun}. */
export type CronJobs<Commands> = {
  readonly [Name in keyof Commands]?: Commands[Name] extends AcceptsRun | { run: AcceptsRun }
    ? CronJob
    : never;
};

interface Job {
  readonly name: string;
  /** Differs when a deploy changes the job's times. */
  readonly source: string;
  readonly schedule: Schedule;
  readonly missed: NonNullable<CronJob["missed"]>;
}

type CronTables = { cronJobs: TableDefinition<{ source: string; next: number | null }, string> };
type Context = CommandContext<CronTables>;

const maxLatenessMs = 60_000;
const jobRules = { schedule: aString, timeZone: aString, missed: oneOf("latest", "all", "skip") };

/**
 * Returns a definition that also runs some of its commands on a schedule. Each scheduled time
 * commits once per cluster. Adds the table `cronJobs` and the command `cronTick`.
 * @throws {StoreError} `INVALID_DEFINITION` if a command, expression or time zone is invalid.
 */
export function withCron<D extends StoreDefinition>(
  definition: D,
  jobs: NoInfer<CronJobs<TypesOf<D>["commands"]>>,
): D {
  checkArgument("withCron()", "definition", definition, anObject);
  checkArgument("withCron()", "definition.commands", definition.commands, anObject);
  checkArgument("withCron()", "jobs", jobs, anObject);
  const byName = new Map<string, Job>();
  for (const [name, job] of Object.entries(jobs as Record<string, CronJob | undefined>))
    if (job !== undefined) byName.set(name, parseJob(definition, name, job));
  const tables: CronTables = { cronJobs: table() };
  const module = defineModule({
    tables,
    commands: { cronTick: (context, name: string) => tick(context, byName.get(name)) },
    onElected: (context) => reconcile(context, byName),
  });
  return { ...definition, ...defineModule({ include: [definition, module] }) };
}

function parseJob(definition: StoreDefinition, name: string, job: CronJob): Job {
  checkOptions("withCron()", job, jobRules, `jobs.${name}`);
  const { schedule, timeZone = "UTC", missed = "latest" } = job;
  checkArgument("withCron()", `jobs.${name}.schedule`, schedule, text("a cron expression"));
  try {
    if (!(name in definition.commands)) throw new Error("the store has no command with this name");
    // croner would use the time zone of whichever machine leads.
    if (timeZone === "") throw new Error("the time zone is empty");
    const source = `${schedule} ${timeZone}`;
    return { name, source, schedule: new Schedule(schedule, timeZone), missed };
  } catch (cause) {
    const message = `Invalid cron job ${name} ("${schedule}" in ${timeZone}): ${getErrorMessage(cause)}`;
    throw new StoreError("OCTOPII_STORE_INVALID_DEFINITION", message, { cause });
  }
}

const getTimerKey = (name: string): string => `coordination/cron/${name}`;

function setNext(context: Context, { name, source }: Job, next: number | null): void {
  context.db.cronJobs.set(name, { source, next });
  if (next === null) context.cancel(getTimerKey(name));
  else context.schedule({ key: getTimerKey(name), at: next }, "cronTick", name);
}

/** Makes the stored jobs match the new leader's code. Every deploy includes an election. */
function reconcile(context: Context, jobs: ReadonlyMap<string, Job>): void {
  const { db, now } = context;
  let cursor: string | undefined;
  do {
    const page = db.cronJobs.range({ cursor });
    for (const { key } of page.entries.filter(({ key }) => !jobs.has(key))) {
      db.cronJobs.delete(key);
      context.cancel(getTimerKey(key));
    }
    cursor = page.cursor;
  } while (cursor !== undefined);
  for (const job of jobs.values()) {
    const row = db.cronJobs.get(job.name);
    // A changed schedule resumes just before the pending run, or now if that is earlier. All
    // completed runs precede that time, so the new schedule repeats none of them.
    const start = Math.min(now, (row?.next ?? Number.POSITIVE_INFINITY) - 1);
    // Sets the timer of an unchanged job too: a leader without withCron() may have dropped it.
    setNext(context, job, row?.source === job.source ? row.next : job.schedule.getNext(start));
  }
}

/** Starts a due run as its own timer, so that a job that throws does not stop its schedule. */
function tick(context: Context, job: Job | undefined): void {
  const { db, now } = context;
  const due = job === undefined ? null : (db.cronJobs.get(job.name)?.next ?? null);
  if (job === undefined || due === null) return;
  const { name, schedule, missed } = job;
  const isSkipped = missed === "skip" && due < now - maxLatenessMs;
  if (due > now || isSkipped) {
    setNext(context, job, isSkipped ? schedule.getNext(now - maxLatenessMs) : due);
    return;
  }
  const scheduledAt = missed === "latest" ? schedule.getLatest(due, now) : due;
  const run: CronRun = { scheduledAt };
  context.schedule({ key: `${getTimerKey(name)}/${scheduledAt}`, at: scheduledAt }, name, run);
  setNext(context, job, schedule.getNext(scheduledAt));
}
