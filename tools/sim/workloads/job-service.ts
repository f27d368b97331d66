import { topic } from "../../../packages/extensions/coordination/src/index.ts";
import { decodeRow } from "../../../packages/extensions/store/src/admin.ts";
import { mayHaveStoppedLeaders } from "../../../packages/extensions/store/src/features/jobs/run-dead-letter-command.ts";
import {
  type CommandContext,
  type DeadLetter,
  defineStore,
  type EngineReader,
  isRejection,
  type JobGroup,
  type JobState,
  type ReadonlyJobTable,
  RetryAfterError,
  type Store,
  table,
} from "../../../packages/extensions/store/src/index.ts";
import type { Scheduler } from "../../../packages/interfaces/src/index.ts";
import { getErrorCode } from "../../../packages/internal/common/src/index.ts";
import { sometimes } from "../../../packages/testkit/simulator/src/io/current-run.ts";
import { OracleViolation } from "../../../packages/testkit/simulator/src/oracles/violation.ts";
import type { SimulatedService } from "../../../packages/testkit/simulator/src/service/service.ts";
import {
  createStoreService,
  type TablesOf,
} from "../../../packages/testkit/simulator/src/store/store-service.ts";

const concurrency = 2;
const rateLimit = { max: 2, durationMs: 250 };
/** The groups that have limits. The others run their jobs one at a time and in order. */
const groupLimits: Readonly<Record<string, Omit<JobGroup, "id">>> = {
  wide: { concurrency },
  metered: { concurrency: 3, rateLimit },
};
const settings = {
  maxAttempts: 1_000,
  retryDelayMs: 10,
  leaseMs: 1_000,
  timeoutMs: 1_500,
  retentionMs: 86_400_000,
};

/** The input of a job. */
interface Order {
  readonly number: number;
  readonly name: "free" | "capped" | "rated";
  readonly group: string | undefined;
  /** If set, it is also the deduplication key. */
  readonly deduplicateUntil: "finished" | "started" | undefined;
  readonly delayMs: number;
  readonly priority: number;
  /** How long the first attempt runs. It ignores its signal, and may exceed its timeout. */
  readonly firstMs: number;
  /** With `return`, the handler does not call `complete`. With `fail`, its first attempt throws. */
  readonly ending: "complete" | "complete twice" | "fail" | "return";
}

interface Completion {
  readonly number: number;
  readonly id: string;
  readonly attempt: number;
}

/** The members of a job's stored row that the checks read. */
interface JobRow {
  readonly name: string;
  readonly state: JobState;
  readonly startedAt?: number;
  readonly interruptions?: number;
  readonly group?: string;
  readonly key?: string;
}

const events = topic<number>("events");
const consumer = "audit";

/** Takes the number of each job whose handler has returned without `complete`. */
type Returned = Set<number>;

function createHandler(scheduler: Scheduler | null, returned: Returned) {
  return async (
    { number, firstMs, ending }: Order,
    {
      id,
      attempt,
      commands,
      complete,
    }: Omit<Completion, "number"> & Record<"commands" | "complete", unknown>,
  ): Promise<void> => {
    // A worker itself refuses the calls of an attempt that has timed out. The leader sees those of
    // a former attempt only when a paused or partitioned worker returns. A second attempt that may
    // replace such a worker therefore runs for long, so that it is often still active by then.
    const secondMs = ending === "fail" ? firstMs / 3 : 1_200;
    const durationMs = [firstMs, secondMs][attempt - 1] ?? 20;
    await new Promise<void>((done) => scheduler?.setTimer(durationMs, done));
    // The call is not awaited, so it races with the end of the attempt.
    const { touch } = commands as { touch(completion: Completion): Promise<void> };
    touch({ number, id, attempt }).catch((error) => {
      if (getErrorCode(error) === "OCTOPII_STORE_LEASE_LOST") sometimes("late command refused");
    });
    if (ending === "fail" && attempt === 1) throw new Error("The first attempt fails.");
    if (ending === "return") return void returned.add(number);
    const { finish } = complete as { finish(completion: Completion): Promise<void> };
    try {
      await finish({ number, id, attempt });
      if (ending === "complete twice") await finish({ number, id, attempt });
    } catch (error) {
      if (getErrorCode(error) === "OCTOPII_STORE_LEASE_LOST" && ending !== "complete twice")
        sometimes("late completion refused");
      // Backoff after many outages would outlast the checks of the healed cluster.
      throw new RetryAfterError(20, { cause: error });
    }
  };
}

function acceptsDuplicate(jobs: ReadonlyJobTable, id: string, order: Order): boolean {
  const job = jobs.get(id);
  return (order.deduplicateUntil === "started" ? job?.startedAt : job?.finishedAt) === undefined;
}

const tables = {
  /** Each committed order, by its position in the log. */
  orders: table<Order & { readonly id: string }, number>(),
  /** The offset of the message that each completion has appended, by the order's number. */
  completions: table<number, number>(),
  /** The numbers of the orders whose input a merge has dropped. */
  merged: table<true, number>(),
  /** The position of the last order of each type and deduplication key. */
  lastJobs: table<number>(),
  counters: table<number>(),
  /** The ids of the jobs whose `onDeadLetter` command has committed. */
  deadLetters: table<true>(),
  /** A message by oracle. A handler cannot throw it, because its run may be discarded. */
  violations: table<string>(),
};

function placeOrder({ db, enqueue, jobs }: CommandContext<typeof tables>, order: Order): void {
  const { name, delayMs, priority, deduplicateUntil } = order;
  const limits = groupLimits[order.group ?? ""];
  const group = limits ? { id: order.group as string, ...limits } : order.group;
  const lastPosition = db.lastJobs.get(`${name} ${deduplicateUntil}`) ?? -1;
  const last = db.orders.get(lastPosition);
  const mustMerge = last !== undefined && acceptsDuplicate(jobs, last.id, order);
  const position = db.counters.get("orders") ?? 0;
  const id = enqueue(name, order, {
    group,
    delayMs,
    priority,
    ...(deduplicateUntil && { deduplicateUntil, deduplicationKey: deduplicateUntil }),
  });
  if ((id === last?.id) !== mustMerge)
    db.violations.set(
      "job deduplication",
      `job ${order.number} was ${mustMerge ? "not " : ""}merged`,
    );
  if (mustMerge && deduplicateUntil === "started") {
    const { number, firstMs, ending } = order;
    db.orders.update(lastPosition, { number, firstMs, ending });
    return void db.merged.set(last.number, true);
  }
  if (mustMerge) return void db.merged.set(order.number, true);
  if (deduplicateUntil) db.lastJobs.set(`${name} ${deduplicateUntil}`, position);
  // The jobs of one command share a row of their queue.
  if (position % 8 === 0) for (let i = 0; i < 3; i++) enqueue("empty", null, { delayMs });
  if (position % 4 === 1) enqueue("doomed", position);
  db.counters.set("orders", position + 1);
  db.orders.set(position, { ...order, id });
}

/** Fails by an error or by its timeout, unless it loses its worker first. */
const runDoomed = (position: number): Promise<never> =>
  position % 8 === 1 ? Promise.reject(new Error("It always fails.")) : new Promise(() => undefined);

function recordDeadLetter(
  { db, enqueue }: CommandContext<typeof tables>,
  { id }: DeadLetter,
): void {
  if (db.deadLetters.get(id)) db.violations.set("dead letter", `job ${id} was recorded twice`);
  db.deadLetters.set(id, true);
  enqueue("empty", null);
}

const defineJobs = (run: ReturnType<typeof createHandler>) =>
  defineStore({
    name: "jobs",
    include: [events],
    tables,
    commands: {
      order: placeOrder,
      recordDeadLetter,
      touch: ({ db, jobs }, { number, id, attempt }: Completion) => {
        const job = jobs.get(id);
        if (job?.state !== "active" || job.attempts !== attempt)
          db.violations.set("job fencing", `a former attempt of job ${number} ran a command`);
      },
      finish: (context, { number, id, attempt }: Completion) => {
        const { db, jobs } = context;
        if (db.completions.get(number) !== undefined)
          db.violations.set("job completion", `job ${number} was completed twice`);
        else if (jobs.get(id)?.attempts !== attempt)
          db.violations.set("job completion", `job ${number} was completed by a former attempt`);
        db.completions.set(number, events.append(context, number));
      },
      consume: (context, { offset, value }: { offset: number; value: number }) => {
        const { db } = context;
        events.commit(context, { consumer, offset });
        const expected = db.counters.get("consumed") ?? 0;
        if (offset !== expected || db.completions.get(value) !== offset)
          db.violations.set("topic", `consumed ${value} at offset ${offset}, next was ${expected}`);
        db.counters.set("consumed", expected + 1);
      },
    },
    jobs: {
      free: { ...settings, run },
      capped: { ...settings, concurrency, run },
      empty: { ...settings, run: () => undefined },
      rated: { ...settings, rateLimit, run },
      doomed: {
        ...settings,
        maxAttempts: 1,
        timeoutMs: 300,
        onDeadLetter: "recordDeadLetter",
        run: runDoomed,
      },
    },
  });

type Jobs = ReturnType<typeof defineJobs>;

/**
 * Creates the service of the `store-jobs` profile. Every node and every client is a worker. The
 * checks read committed rows, because a handler that has lost its lease may still be running.
 */
export function jobService(): SimulatedService<Order, null> {
  const returned: Returned = new Set();
  const acknowledged = new Set<number>();
  const typeClaims = new Map<string, number>();
  const groupClaims = new Map<string, number>();
  const define = (scheduler: Scheduler | null) => defineJobs(createHandler(scheduler, returned));
  return createStoreService<Jobs, Order, null>({
    definition: define(null),
    workerProcesses: 2,
    createNodeParts: (_, { scheduler }) => ({ definition: define(scheduler) }),
    onOpen: (store, { scheduler }) => {
      if (!("cluster" in store)) store.jobs.startWorker(define(scheduler), { closeTimeoutMs: 100 });
    },
    workload: {
      next: ({ random, number }) => ({
        number,
        name: random.pick(["free", "capped", "rated"] as const),
        group: random.chance(1, 2)
          ? random.pick(["a", "b", "c", "wide", "wide", "metered", "metered"])
          : undefined,
        deduplicateUntil: random.chance(1, 4)
          ? random.pick(["finished", "started", "started"] as const)
          : undefined,
        delayMs: random.chance(1, 5) ? random.below(300) : 0,
        priority: random.between(-1, 1),
        firstMs: random.chance(1, 15) ? random.between(1_400, 1_900) : random.below(150),
        ending: random.pick(["complete", "complete", "complete twice", "fail", "return"] as const),
      }),
    },
    call: async (store, order) => {
      await store.commands.order(order);
      acknowledged.add(order.number);
      if (order.number % 2 === 0) await consume(store);
      // Spreads the workload over several leases.
      await new Promise<void>((done) => store.time.scheduler.setTimer(order.firstMs % 150, done));
      return null;
    },
    checkState: (db, rows) => {
      const [violation] = db.violations.range();
      if (violation !== undefined) throw new OracleViolation(violation.key, violation.value);
      const jobs = readJobs(rows);
      checkOrders(db, jobs, returned);
      checkConcurrency(jobs, "capped");
      checkConcurrency(jobs, "wide");
      checkRate(jobs, "rated", typeClaims);
      checkRate(jobs, "metered", groupClaims);
      checkKeys(jobs);
      checkDeadLetters(db, rows, jobs);
    },
    checkFinalState: (db) => {
      const stored = new Set(db.orders.range().map(({ value }) => value.number));
      const lost = [...acknowledged].find(
        (number) => !stored.has(number) && !db.merged.get(number),
      );
      if (lost !== undefined)
        throw new OracleViolation("lost job", `job ${lost} was acknowledged but is lost`);
    },
    findUnfinished: (_db, _node, rows) => {
      for (const [id, { name, state }] of readJobs(rows))
        if (state !== (name === "doomed" ? "failed" : "completed"))
          return `the ${state} job ${id} of type ${name}`;
      return null;
    },
  });
}

/** Competes with the other operations for the next messages of the topic. */
async function consume(store: Store<Jobs>): Promise<void> {
  const { messages } = await events.page(store, { consumer, limit: 2 });
  try {
    for (const { offset, value } of messages) {
      await store.commands.consume({ offset, value });
      sometimes("message consumed");
    }
  } catch (error) {
    if (!isRejection(error) || error.code !== "OFFSET_CONFLICT") throw error;
  }
}

/** The positions are those of `encodeJob` in the store. */
const toJob = (row: unknown[]) =>
  ({
    name: row[0],
    state: row[1],
    startedAt: row[7],
    group: (row[9] as ArrayLike<unknown> | null | undefined)?.[0],
    key: row[10],
    interruptions: row[14],
  }) as JobRow;

function readJobs(rows: EngineReader): Map<string, JobRow> {
  const decoded = [...rows.range("$jobs\0", "$jobs\x01", false)].map((row) =>
    decodeRow(rows, ...row),
  );
  return new Map(decoded.map(({ key, value }) => [key as string, toJob(value as unknown[])]));
}

/** Checks that each order has its job, and that no job starts before those ahead in its group. */
function checkOrders(db: TablesOf<Jobs>, jobs: Map<string, JobRow>, returned: Returned): void {
  const busyGroups = new Set<string>();
  for (const { value } of db.orders.range()) {
    const { id, number, group } = value;
    const job = jobs.get(id);
    if (job === undefined || job.state === "failed" || job.state === "cancelled")
      throw new OracleViolation("lost job", `job ${number} is ${job?.state ?? "missing"}`);
    const isCompleted = job.state === "completed";
    const hasCompletion = db.completions.get(number) !== undefined;
    if (isCompleted && !hasCompletion && !returned.has(number))
      throw new OracleViolation("lost job", `job ${number} is completed, but its work is not done`);
    if (hasCompletion && !isCompleted)
      throw new OracleViolation("job completion", `job ${number} is ${job.state} after complete`);
    if (job.interruptions) sometimes("job lost its worker");
    if (group === undefined || group in groupLimits) continue;
    if (busyGroups.has(group) && job.startedAt !== undefined)
      throw new OracleViolation("job order", `job ${number} started early in group ${group}`);
    if (!isCompleted) busyGroups.add(group);
  }
}

/** Checks that no state has a dead letter without its command's write, or the reverse. */
function checkDeadLetters(db: TablesOf<Jobs>, rows: EngineReader, jobs: Map<string, JobRow>): void {
  for (const [id, job] of jobs) {
    const { name, state } = job;
    if (name !== "doomed") continue;
    if (state === "failed" && mayHaveStoppedLeaders(rows, job)) continue;
    const isRecorded = db.deadLetters.get(id) === true;
    if (isRecorded !== (state === "failed"))
      throw new OracleViolation("dead letter", `job ${id} is ${state}, recorded: ${isRecorded}`);
    if (isRecorded) sometimes("dead letter recorded");
  }
}

/** Checks that the jobs with one deduplication key leave the state `blocked` one at a time. */
function checkKeys(jobs: Map<string, JobRow>): void {
  const taken = new Set<string>();
  for (const { name, state, key } of jobs.values()) {
    if (key === undefined || state === "completed" || state === "blocked") continue;
    if (taken.has(`${name} ${key}`))
      throw new OracleViolation("job deduplication", `two jobs of ${name} hold the key ${key}`);
    taken.add(`${name} ${key}`);
  }
}

/** @param limited - The name of a job type or of a group. */
function checkConcurrency(jobs: Map<string, JobRow>, limited: string): void {
  let active = 0;
  for (const { name, group, state } of jobs.values())
    if ((name === limited || group === limited) && state === "active") active++;
  if (active > concurrency)
    throw new OracleViolation("job limit", `${active} jobs are active, but ${concurrency} may be`);
  if (active === concurrency)
    sometimes(limited in groupLimits ? "group concurrency reached" : "job concurrency reached");
}

/**
 * @param limited - The name of a job type or of a group.
 * @param claims - The time of each of its claims that a replica has applied.
 */
function checkRate(jobs: Map<string, JobRow>, limited: string, claims: Map<string, number>): void {
  for (const [id, { name, group, startedAt }] of jobs)
    if ((name === limited || group === limited) && startedAt !== undefined)
      claims.set(`${id} ${startedAt}`, startedAt);
  const { max, durationMs } = rateLimit;
  const times = [...claims.values()].sort((a, b) => a - b);
  for (const [index, time] of times.entries()) {
    const spanMs = (times[index + max] ?? Infinity) - time;
    if (spanMs < durationMs)
      throw new OracleViolation("job limit", `${max + 1} jobs were claimed within ${spanMs} ms`);
    if (spanMs < durationMs + 20)
      sometimes(limited in groupLimits ? "group rate reached" : "job rate reached");
  }
}
