import { topic } from "../../../packages/coordination/src/index.js";
import type { Scheduler } from "../../../packages/interfaces/src/index.js";
import { sometimes } from "../../../packages/simulator/src/adapters/current-run.js";
import { OracleViolation } from "../../../packages/simulator/src/oracles/violation.js";
import type { SimulatedService } from "../../../packages/simulator/src/service/service.js";
import {
  createStoreService,
  type TablesOf,
} from "../../../packages/simulator/src/store/store-service.js";
import { decodeRow } from "../../../packages/store/src/admin.js";
import {
  defineStore,
  type EngineReader,
  isStoreRejection,
  type JobState,
  RetryAfterError,
  type Store,
  table,
} from "../../../packages/store/src/index.js";

const concurrency = 2;
const rateLimit = { max: 2, durationMs: 250 };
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
}

const events = topic<number>("events");
const consumer = "audit";

/** Takes the number of each job whose handler has returned without `complete`. */
type Returned = Set<number>;

function createHandler(scheduler: Scheduler | null, returned: Returned) {
  return async (
    { number, firstMs, ending }: Order,
    { id, attempt, complete }: Omit<Completion, "number"> & { readonly complete: unknown },
  ): Promise<void> => {
    // After a timeout, the second attempt is still active when the first calls `complete`.
    const durationMs = [firstMs, firstMs / 3][attempt - 1] ?? 20;
    await new Promise<void>((done) => scheduler?.setTimer(durationMs, done));
    if (ending === "fail" && attempt === 1) throw new Error("The first attempt fails.");
    if (ending === "return") return void returned.add(number);
    const { finish } = complete as { finish(completion: Completion): Promise<void> };
    try {
      await finish({ number, id, attempt });
      if (ending === "complete twice") await finish({ number, id, attempt });
    } catch (error) {
      if (Object(error).code === "OCTOPII_STORE_LEASE_LOST" && ending !== "complete twice")
        sometimes("late completion refused");
      // Backoff after many outages would outlast the checks of the healed cluster.
      throw new RetryAfterError(20, { cause: error });
    }
  };
}

const defineJobs = (run: ReturnType<typeof createHandler>) =>
  defineStore({
    name: "jobs",
    include: [events],
    tables: {
      /** Each committed order, by its position in the log. */
      orders: table<Order & { readonly id: string }, number>(),
      /** The offset of the message that each completion has appended, by the order's number. */
      completions: table<number, number>(),
      counters: table<number>(),
      /** A message by oracle. A handler cannot throw it, because its run may be discarded. */
      violations: table<string>(),
    },
    commands: {
      order: ({ db, enqueue }, order: Order) => {
        const { name, group, delayMs, priority } = order;
        const position = db.counters.get("orders") ?? 0;
        const id = enqueue(name, order, { group, delayMs, priority });
        // The jobs of one command share a row of their queue.
        if (position % 8 === 0) for (let i = 0; i < 3; i++) enqueue("empty", null, { delayMs });
        db.counters.set("orders", position + 1);
        db.orders.set(position, { ...order, id });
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
  const claims = new Map<string, number>();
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
        group: random.chance(1, 3) ? random.pick(["a", "b", "c"]) : undefined,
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
      checkLimits(jobs, claims);
    },
    checkFinalState: (db) => {
      const stored = new Set(db.orders.range().map(({ value }) => value.number));
      const lost = [...acknowledged].find((number) => !stored.has(number));
      if (lost !== undefined)
        throw new OracleViolation("lost job", `job ${lost} was acknowledged but is lost`);
    },
    findUnfinished: (_db, _node, rows) => {
      for (const [id, { name, state }] of readJobs(rows))
        if (state !== "completed") return `the ${state} job ${id} of type ${name}`;
      return null;
    },
  });
}

/** Competes with the other operations for the next messages of the topic. */
async function consume(store: Store<Jobs>): Promise<void> {
  const { messages } = await events.read(store, { consumer, limit: 2 });
  try {
    for (const { offset, value } of messages) {
      await store.commands.consume({ offset, value });
      sometimes("message consumed");
    }
  } catch (error) {
    if (!isStoreRejection(error) || error.code !== "OFFSET_CONFLICT") throw error;
  }
}

/** The positions are those of `jobFields` in the store. */
const toJob = (row: unknown[]) =>
  ({ name: row[0], state: row[1], startedAt: row[7], interruptions: row[14] }) as JobRow;

function readJobs(rows: EngineReader): Map<string, JobRow> {
  const decoded = [...rows.range("$jobs\0", "$jobs\x01", false)].map((row) => decodeRow(...row));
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
    if (group === undefined) continue;
    if (busyGroups.has(group) && job.startedAt !== undefined)
      throw new OracleViolation("job order", `job ${number} started early in group ${group}`);
    if (!isCompleted) busyGroups.add(group);
  }
}

/** @param claims - The time of each claim of the rate-limited type that a replica has applied. */
function checkLimits(jobs: Map<string, JobRow>, claims: Map<string, number>): void {
  let active = 0;
  for (const [id, { name, state, startedAt }] of jobs) {
    if (name === "capped" && state === "active") active++;
    if (name === "rated" && startedAt !== undefined) claims.set(`${id} ${startedAt}`, startedAt);
  }
  if (active > concurrency)
    throw new OracleViolation("job limit", `${active} jobs are active, but ${concurrency} may be`);
  if (active === concurrency) sometimes("job concurrency reached");
  const { max, durationMs } = rateLimit;
  const times = [...claims.values()].sort((a, b) => a - b);
  for (const [index, time] of times.entries()) {
    const spanMs = (times[index + max] ?? Infinity) - time;
    if (spanMs < durationMs)
      throw new OracleViolation("job limit", `${max + 1} jobs were claimed within ${spanMs} ms`);
    if (spanMs < durationMs + 20) sometimes("job rate reached");
  }
}
