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
  isStoreError,
  type StoreDefinition,
  StoreError,
  type TableDefinition,
  type TypesOf,
  table,
} from "@octopii/store";
import { Schedule } from "../io/schedule.ts";
import { toSchema } from "../module/inputs.ts";

/** When a command runs, or a job is enqueued. */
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

/** The input of a command or job that runs on a schedule. */
export interface CronRun {
  /** The scheduled time, in milliseconds since the epoch. */
  readonly scheduledAt: number;
}

type HandlerOrConfig<Handler> = Handler | { run: Handler };
type CronCommand = HandlerOrConfig<(context: never, input: CronRun) => unknown>;
type CronJobType = HandlerOrConfig<(input: CronRun, context: never) => unknown>;

/**
 * Schedules by the name of a command or a job type, which must accept a {@link CronRun}. A name
 * that is both means the command.
 */
type CronJobs<Commands, Jobs = unknown> = {
  readonly [Name in keyof Commands | keyof Jobs]?: Name extends keyof Commands
    ? Commands[Name] extends CronCommand
      ? CronJob
      : never
    : Jobs[Name & keyof Jobs] extends CronJobType
      ? CronJob
      : never;
};

interface ParsedJob {
  readonly name: string;
  readonly isCommand: boolean;
  /** The expression and the time zone. Compared with the stored one to detect a new schedule. */
  readonly source: string;
  readonly schedule: Schedule;
  readonly missed: NonNullable<CronJob["missed"]>;
}

/** The times from `from` up to, but not including, `to`. */
interface Period {
  readonly from: number;
  readonly to: number;
}

type StoredPeriod = readonly [from: number, to: number];

const decodePeriod = ([from, to]: StoredPeriod): Period => ({ from, to });

/**
 * The stored progress of one cron job.
 *
 * `startedAt`, `missed` and `done` handle a leader whose clock was far ahead. When an operator
 * resets the store time afterwards, the job must run the times that it jumped over, but must not
 * repeat those that it ran early.
 */
interface JobRow {
  readonly source: string;
  /** The next scheduled time, or null if the schedule has ended. */
  readonly next: number | null;
  /** The store time at which the job was added. No earlier time has run. */
  readonly startedAt: number;
  /** A period whose runs were skipped. They run after all if the store time is set back. */
  readonly missed: StoredPeriod;
  /** Set by a reset of the store time: a period to skip, because it may have run already. */
  readonly done?: StoredPeriod;
}

type CronTables = { cronJobs: TableDefinition<JobRow, string> };
type Context = CommandContext<CronTables>;
/** Returns a job, unless no member declares it or this node lacks its handler. */
type FindJob = (context: Context, name: string) => ParsedJob | undefined;

/**
 * An empty period in the distant past. Its numbers encode to as many bytes as real times, so
 * recording a missed period does not grow the row, which would fail at the store's size quota.
 */
const nothingMissed: StoredPeriod = [-(2 ** 40), -(2 ** 40)];
const maxLatenessMs = 60_000;
/** How often a leader that cannot run a job checks whether a member still declares it. */
const suspendedCheckMs = 10_000;
const jobRules = { schedule: aString, timeZone: aString, missed: oneOf("latest", "all", "skip") };

/**
 * Returns a definition that also runs commands or enqueues jobs on a schedule. Each scheduled time
 * commits once per cluster. Adds the table `cronJobs`, and commands `cronTick` and `cronEnqueue`.
 *
 * - In a schedule that lists its hours, a time that daylight saving skips runs when the gap ends,
 *   and one that occurs twice runs once. Other schedules keep their interval.
 * - A changed schedule applies when the new code leads, and never repeats a time. A removed one
 *   runs until no member declares it.
 * - After a reset of the store's time, the times that ran early are not repeated.
 * @throws {StoreError} `INVALID_DEFINITION` if a name, expression or time zone is invalid.
 */
export function withCron<D extends StoreDefinition>(
  definition: D,
  jobs: NoInfer<CronJobs<TypesOf<D>["commands"], TypesOf<D>["jobs"]>>,
): D {
  checkArgument("withCron()", "definition", definition, anObject);
  checkArgument("withCron()", "definition.commands", definition.commands, anObject);
  checkArgument("withCron()", "jobs", jobs, anObject);
  const byName = new Map<string, ParsedJob>();
  for (const [name, job] of Object.entries(jobs as Record<string, CronJob | undefined>))
    if (job !== undefined) byName.set(name, parseJob(definition, name, job));
  const tables: CronTables = { cronJobs: { ...table(), isSystem: true } };
  // A job lasts while any member declares it. This node runs another's if it has the handler.
  const findJob: FindJob = (context, name) => {
    const declared = byName.has(name) ? undefined : findDeclared(context, name);
    const hasHandler = name in definition.commands || name in definition.jobs;
    return declared && hasHandler ? parseJob(definition, name, declared) : byName.get(name);
  };
  const module = defineModule({
    tables,
    settings: { cronJobs: Object.entries(jobs).map(([name, job]) => [name, job && { ...job }]) },
    commands: {
      cronTick: {
        input: toSchema<string>(aString),
        run: (context, name) => tick(context, name, findJob(context, name)),
        access: "internal",
        protectsTimers: true,
      },
      cronEnqueue: {
        access: "internal",
        run(context: Context, [name, scheduledAt]: [string, number]) {
          if (findJob(context, name)) startRun(scheduledAt, (run) => context.enqueue(name, run));
        },
      },
    },
    onElected: (context) => reconcile(context, [...byName.keys()], findJob),
  });
  return { ...definition, ...defineModule({ include: [definition, module] }) };
}

function parseJob(definition: StoreDefinition, name: string, job: CronJob): ParsedJob {
  checkOptions("withCron()", job, jobRules, `jobs.${name}`);
  const { schedule, timeZone = "UTC", missed = "latest" } = job;
  checkArgument("withCron()", `jobs.${name}.schedule`, schedule, text("a cron expression"));
  try {
    const isCommand = name in definition.commands;
    if (!isCommand && !(name in definition.jobs))
      throw new Error("the store has no command or job type with this name");
    // Given an empty time zone, croner uses the machine's, which can differ between leaders.
    if (timeZone === "") throw new Error("the time zone is empty");
    const source = `${schedule} ${timeZone}`;
    return { name, isCommand, source, schedule: new Schedule(schedule, timeZone), missed };
  } catch (cause) {
    const message = `Invalid cron job ${name} ("${schedule}" in ${timeZone}): ${getErrorMessage(cause)}`;
    throw new StoreError("OCTOPII_STORE_INVALID_DEFINITION", message, { cause });
  }
}

/** Returns a job as the first member that has it declares it. */
function findDeclared(context: Context, name: string): CronJob | undefined {
  const declared = context.getSettings("cronJobs").flat() as ([string, CronJob?] | undefined)[];
  return declared.find((entry) => entry?.[0] === name && entry[1] !== undefined)?.[1];
}

/**
 * Handles a job that this node cannot run. While a member declares it, its progress is kept, so
 * that the times in between count as missed after a rollback. Then the job is deleted.
 */
function suspend(context: Context, name: string): void {
  const key = getTimerKey(name);
  if (findDeclared(context, name) === undefined) {
    context.db.cronJobs.delete(name);
    context.cancel(key);
  } else context.schedule({ key, afterMs: suspendedCheckMs }, "cronTick", name);
}

const getTimerKey = (name: string): string => `coordination/cron/${name}`;

/** Stores `time` as the next run and sets the timer. A time within `row.done` moves past it. */
function setNext(context: Context, job: ParsedJob, row: JobRow, time: number | null): void {
  const { name, source, schedule } = job;
  const done = row.done && decodePeriod(row.done);
  const next = done && time !== null && includes(done, time) ? schedule.getNext(done.to - 1) : time;
  context.db.cronJobs.set(name, { ...row, source, next });
  if (next === null) context.cancel(getTimerKey(name));
  else context.schedule({ key: getTimerKey(name), at: next }, "cronTick", name);
}

const includes = ({ from, to }: Period, time: number): boolean => from <= time && time < to;

/**
 * Adds, updates and deletes stored cron jobs after each election. If members declare a job
 * differently, the leader's definition applies.
 */
function reconcile(context: Context, ownNames: readonly string[], findJob: FindJob): void {
  const { db, now } = context;
  for (const name of new Set([...ownNames, ...db.cronJobs.keys()])) {
    const job = findJob(context, name);
    if (job === undefined) {
      suspend(context, name);
      continue;
    }
    const initial = { source: "", next: null, startedAt: now, missed: nothingMissed };
    const row = rewind(db.cronJobs.get(job.name) ?? initial, job, now);
    // A changed schedule resumes just before the pending run, or now if that is earlier. All
    // completed runs precede that time, so the new schedule repeats none of them.
    const start = Math.min(now, (row.next ?? Number.POSITIVE_INFINITY) - 1);
    // Sets the timer of an unchanged job too: a leader without withCron() may have dropped it.
    setNext(context, job, row, row.source === job.source ? row.next : job.schedule.getNext(start));
  }
}

/**
 * Detects that the store time was set back, to before the job was added or before the end of its
 * missed period. If so, moves `next` back to the first future time that has not run, and records
 * the times that may have run in `done`. Otherwise returns the row unchanged.
 */
function rewind(row: JobRow, { schedule }: ParsedJob, now: number): JobRow {
  const { source, next, startedAt, missed } = row;
  const done = row.done && decodePeriod(row.done);
  const notRun = now < startedAt ? { from: now, to: startedAt + 1 } : decodePeriod(missed);
  if (now >= notRun.to) return row;
  const end = Math.max(next ?? Number.MAX_SAFE_INTEGER, done?.to ?? 0);
  const from = done && done.to > now ? Math.min(notRun.to, done.from) : notRun.to;
  const first = schedule.getNext(Math.max(now, notRun.from - 1));
  return {
    source,
    next: first,
    startedAt: Math.min(now, startedAt),
    missed: nothingMissed,
    done: [from, end],
  };
}

/**
 * Records a period whose runs were skipped. The row has room for one, so it keeps the period that
 * stays useful longer. If a period was skipped because the clock jumped ahead by its length, a
 * reset moves the time back by that length. That lands inside the period until the store time
 * reaches `to + (to - from)`.
 */
function addMissed(row: JobRow, missed: Period): JobRow {
  const getUsefulUntil = ({ from, to }: Period): number => 2 * to - from;
  const isKept = getUsefulUntil(decodePeriod(row.missed)) > getUsefulUntil(missed);
  return isKept || missed.from >= missed.to ? row : { ...row, missed: [missed.from, missed.to] };
}

/**
 * Handles a cron job's timer: starts the run that is due, and schedules the next tick. The run gets
 * a timer and thus a transaction of its own, so a command that throws cannot stop the schedule.
 */
function tick(context: Context, name: string, job: ParsedJob | undefined): void {
  if (job === undefined) return suspend(context, name);
  const { db, now } = context;
  const row = db.cronJobs.get(name);
  if (row === undefined || row.next === null) return;
  const { schedule, missed } = job;
  const due = row.next;
  if (due > now) return setNext(context, job, row, due);
  if (missed === "skip" && due < now - maxLatenessMs) {
    const limit = now - maxLatenessMs;
    const skipped = addMissed(row, { from: due, to: limit });
    return setNext(context, job, skipped, schedule.getNext(limit));
  }
  const scheduledAt = missed === "latest" ? schedule.getLatest(due, now) : due;
  // `reserved` lets this timer be written when the store has just reached its size quota. If the
  // run then cannot commit for lack of space, the next tick waits too, so runs do not pile up.
  const timer = { key: `${getTimerKey(name)}/${scheduledAt}`, at: scheduledAt, reserved: true };
  if (row.done === undefined || !includes(decodePeriod(row.done), scheduledAt)) {
    if (job.isCommand) startRun(scheduledAt, (run) => context.schedule(timer, name, run));
    else context.schedule(timer, "cronEnqueue", [name, scheduledAt]);
  }
  const updated = addMissed(row, { from: due, to: scheduledAt });
  setNext(context, job, updated, schedule.getNext(scheduledAt));
}

/**
 * Calls `start` with the first input that the handler's schema accepts: `{ scheduledAt }`, `{}` or
 * undefined. A handler that does not use the time may have a schema that rejects the field.
 */
function startRun(scheduledAt: number, start: (run: unknown) => unknown): void {
  let firstError: unknown;
  for (const run of [{ scheduledAt }, {}, undefined]) {
    try {
      return void start(run);
    } catch (error) {
      if (!isStoreError(error, "OCTOPII_INVALID_INPUT")) throw error;
      firstError ??= error;
    }
  }
  throw firstError;
}
