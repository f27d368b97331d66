import { makeBlockable } from "@octopii/test-helpers/make-blockable";
import {
  defineStore,
  isStoreError,
  RetryAfterError,
  type Store,
  table,
} from "../../../packages/extensions/store/src/index.ts";
import type { Clock } from "../../../packages/interfaces/src/index.ts";
import type { RunContext } from "../../../packages/testkit/simulator/src/cluster/fleet.ts";
import { sometimes } from "../../../packages/testkit/simulator/src/io/current-run.ts";
import { OracleViolation } from "../../../packages/testkit/simulator/src/oracles/violation.ts";
import type { ClusterPlan } from "../../../packages/testkit/simulator/src/plan/plan.ts";
import type {
  GeneratorContext,
  SimulatedService,
} from "../../../packages/testkit/simulator/src/service/service.ts";
import {
  createStoreService,
  type ProcessTime,
  type TablesOf,
} from "../../../packages/testkit/simulator/src/store/store-service.ts";

/** The simulated time that a command of a flood takes. It is long, so that few calls suffice. */
const costMs = 25;
const burstIntervalMs = 100;

/** More calls than the leader can run, from one node or client. */
interface Flood {
  /** An open loop sends bursts. In a closed one, each caller calls again as soon as it can. */
  readonly loop: "open" | "closed";
  /** A multiple of the leader's rate. A closed loop has that many seconds of work in flight. */
  readonly factor: number;
  readonly durationMs: number;
  /**
   * The leader leaves a fifth of it for the commit, which takes up to half a second here. The
   * longer one allows a queue in which calls wait until they are sent a second time.
   */
  readonly timeoutMs: 3_000 | 5_000;
}

/** Every operation enqueues a job. Some also start a flood, which outlasts them. */
interface Operation {
  readonly number: number;
  readonly flood: Flood | null;
}

const drawOperation = ({ random, number }: GeneratorContext): Operation => ({
  number,
  flood: random.chance(1, 12)
    ? {
        loop: random.pick(["open", "closed"] as const),
        factor: random.pick([1, 3, 10]),
        durationMs: random.between(300, 3_000),
        timeoutMs: random.pick([3_000, 5_000] as const),
      }
    : null,
});

const sleep = ({ scheduler }: ProcessTime, ms: number): Promise<void> =>
  new Promise((done) => scheduler.setTimer(ms, done));

/** What the code of a node does besides changing rows. */
interface Effects {
  block(ms: number): void;
  /** Does the work of a job, and then calls `complete`. */
  runJob(number: number, complete: () => Promise<void>): Promise<void>;
}

const defineOverload = (effects: Effects | null) =>
  defineStore({
    name: "overload",
    tables: {
      /** How often each call of a flood was applied. */
      applied: table<number, number>(),
      /** The ID of each job that has not completed, by the number of its operation. */
      open: table<string, number>(),
    },
    commands: {
      work({ db }, call: number) {
        effects?.block(costMs);
        db.applied.set(call, (db.applied.get(call) ?? 0) + 1);
      },
      order: ({ db, enqueue }, number: number) => void db.open.set(number, enqueue("run", number)),
      finish: ({ db }, number: number) => void db.open.delete(number),
    },
    jobs: {
      run: {
        maxAttempts: 1_000,
        retryDelayMs: 10,
        leaseMs: 1_000,
        async run(number: number, { complete }: { complete: unknown }): Promise<void> {
          const { finish } = complete as { finish(number: number): Promise<void> };
          await effects?.runJob(number, () => finish(number));
        },
      },
    },
  });

type Overload = ReturnType<typeof defineOverload>;

/** Sends the floods of one run, and checks the outcomes of its calls and jobs. */
class Floods {
  /** Set before the first node starts. */
  context!: RunContext;
  /** Whether the run has no fault other than its floods, which must then harm no other caller. */
  readonly #isCalm: boolean;
  #isStopped = false;
  #nextCall = 0;
  readonly #outcomes = new Map<number, "succeeded" | "failed">();
  readonly #startedJobs = new Set<number>();
  /** The end of each flood, by the clock of the process that sends it. */
  readonly #senders = new Map<Clock, Promise<void>>();

  constructor({ faults, changes }: ClusterPlan) {
    this.#isCalm = faults.length === 0 && changes.length === 0;
  }

  stop(): void {
    this.#isStopped = true;
  }

  /** Waits for the floods of a calm run. In others, a flood may have died with its process. */
  async finish(): Promise<void> {
    if (this.#isCalm) await Promise.all(this.#senders.values());
  }

  /** Starts a flood, unless the process has already sent one. */
  start(store: Store<Overload>, time: ProcessTime, flood: Flood): void {
    if (this.#isStopped || this.#senders.has(time.clock)) return;
    this.#senders.set(time.clock, this.#send(store, time, flood));
  }

  async #send(store: Store<Overload>, time: ProcessTime, flood: Flood): Promise<void> {
    const { loop, factor, durationMs, timeoutMs } = flood;
    const getTerm = () =>
      Math.max(...this.context.fleet.members.map(({ node }) => node?.status().term ?? 0));
    const term = getTerm();
    const endsAt = time.clock.now() + durationMs;
    const isOn = (): boolean => !this.#isStopped && time.clock.now() < endsAt;
    const work = async (): Promise<void> => {
      // A closed store rejects at once, so a loop would never let the time advance.
      while (!isStoreError(await this.#call(store, timeoutMs), "OCTOPII_CLOSED"))
        if (loop === "open" || !isOn()) return;
    };
    const count = (factor * (loop === "open" ? burstIntervalMs : 1_000)) / costMs;
    const callers: Promise<void>[] = [];
    do {
      callers.push(...Array.from({ length: count }, work));
      await sleep(time, burstIntervalMs);
    } while (loop === "open" && isOn());
    await Promise.all(callers);
    const error = await this.#call(store, timeoutMs);
    if (error === null) sometimes("served after a flood");
    else this.#expectFault(`a call after the flood failed: ${error}`);
    if (getTerm() !== term) this.#expectFault(`the flood ended term ${term}`);
  }

  /** Makes one call of a flood, and returns its error or null. */
  async #call({ commands }: Store<Overload>, timeoutMs: number): Promise<unknown> {
    const call = this.#nextCall++;
    try {
      await commands.work(call, { timeoutMs });
      this.#outcomes.set(call, "succeeded");
      return null;
    } catch (error) {
      if (!isStoreError(error)) throw error;
      if (error.outcome === "failed") this.#outcomes.set(call, "failed");
      else this.#expectFault(`call ${call} has an unknown outcome: ${error}`);
      if (error.code === "OCTOPII_BUSY") sometimes("flood refused");
      return error;
    }
  }

  /** Checks the error of a cheap call. */
  checkRefusal(error: unknown, { clock }: ProcessTime): void {
    if (isStoreError(error, "OCTOPII_BUSY") && !this.#senders.has(clock))
      this.#expectFault(`a caller without a flood was refused: ${error}`);
  }

  async runJob(time: ProcessTime, number: number, complete: () => Promise<void>): Promise<void> {
    if (this.#startedJobs.has(number)) this.#expectFault(`job ${number} was repeated`);
    this.#startedJobs.add(number);
    // Some jobs outlast their lease, which the worker must then renew.
    await sleep(time, number % 5 === 0 ? 1_200 : 50);
    try {
      await complete();
      if (this.#senders.has(time.clock)) sometimes("job completed by the sender of a flood");
    } catch (error) {
      if (isStoreError(error, "OCTOPII_BUSY"))
        this.context.violate("overload", `the completion of job ${number} was refused: ${error}`);
      // Backoff after many outages would outlast the checks of the healed cluster.
      throw new RetryAfterError(20, { cause: error });
    }
  }

  checkApplied({ applied }: TablesOf<Overload>): void {
    for (let call = 0; call < this.#nextCall; call++) {
      const times = applied.get(call) ?? 0;
      const outcome = this.#outcomes.get(call) ?? "has an unknown outcome";
      if (times > (outcome === "failed" ? 0 : 1) || (outcome === "succeeded" && times === 0))
        throw new OracleViolation("outcome", `call ${call} ${outcome}, and applied ${times} times`);
    }
  }

  /** Fails the run, unless a fault other than overload can explain the problem. */
  #expectFault(problem: string): void {
    if (this.#isCalm) this.context.violate("overload", problem);
  }
}

/** Creates the service of the `store-overload` profile. Every node and client is a worker. */
export function overloadService(plan: ClusterPlan): SimulatedService<Operation, null> {
  const floods = new Floods(plan);
  /** The nodes and clients, by their clocks. An operation only gets a view that ends with it. */
  const stores = new Map<Clock, readonly [Store<Overload>, ProcessTime]>();
  const define = (time: ProcessTime, block: Effects["block"] = () => undefined) =>
    defineOverload({ block, runJob: (...job) => floods.runJob(time, ...job) });
  const service = createStoreService<Overload, Operation, null>({
    definition: defineOverload(null),
    createNodeParts: (_, time, id) => {
      const { world, fleet } = floods.context;
      return { definition: define(time, makeBlockable(world, fleet.find(id)?.host as string)) };
    },
    onOpen: (store, time) => {
      stores.set(time.clock, [store, time]);
      if (!("cluster" in store)) store.jobs.startWorker(define(time), { closeTimeoutMs: 100 });
    },
    workload: { next: drawOperation },
    call: async ({ commands, time }, { number, flood }) => {
      await commands.order(number).catch((error) => {
        floods.checkRefusal(error, time);
        throw error;
      });
      const sender = stores.get(time.clock);
      if (flood !== null && sender !== undefined) floods.start(...sender, flood);
      // Spreads the operations over the duration of a few floods.
      await sleep(time, 400);
      return null;
    },
    checkFinalState: (db) => floods.checkApplied(db),
    findUnfinished: (db) => db.open.range({ limit: 1 }).map(({ key }) => `job ${key}`)[0] ?? null,
  });
  const sideTask = {
    start: (context: RunContext) => {
      floods.context = context;
    },
    stop: () => floods.stop(),
    finish: () => floods.finish(),
  };
  return { ...service, sideTasks: [sideTask] };
}
