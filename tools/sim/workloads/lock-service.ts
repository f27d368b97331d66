import { isCoreError } from "../../../packages/core/src/index.ts";
import {
  type CronRun,
  coordination,
  createCoordinator,
  isCoordinationError,
  withCron,
} from "../../../packages/extensions/coordination/src/index.ts";
import {
  defineStore,
  isRejection,
  type Store,
  table,
} from "../../../packages/extensions/store/src/index.ts";
import { sometimes } from "../../../packages/testkit/simulator/src/io/current-run.ts";
import {
  OracleViolation,
  toViolation,
} from "../../../packages/testkit/simulator/src/oracles/violation.ts";
import type { SimulatedService } from "../../../packages/testkit/simulator/src/service/service.ts";
import {
  createStoreService,
  type ProcessTime,
  toCoreError,
} from "../../../packages/testkit/simulator/src/store/store-service.ts";

const names = ["a", "b", "c"];
const semaphoreSize = 2;
const claims: readonly Pick<Attempt, "name" | "mode">[] = [
  ...names.map((name) => ({ name: `lock/${name}`, mode: undefined })),
  { name: "lock/semaphore", mode: semaphoreSize },
  { name: "lock/read-write", mode: "read" },
  { name: "lock/read-write", mode: "write" },
];
/** How many locks the coordinator of each node and client tries to acquire. */
const locksPerCoordinator = 2;
/** More than a run and its `wallStep` faults add up to, and less than one `wrongClock`. */
const maxTimeErrorMs = 86_400_000;

const defineLockStore = () =>
  withCron(
    defineStore({
      name: "locks",
      include: [coordination()],
      tables: { lastRun: table<number>(), violations: table<string>() },
      queries: { now: ({ now }) => now },
      commands: {
        now: ({ now }) => now,
        everySecond: ({ db, now }, { scheduledAt }: CronRun) => {
          sometimes("cron job ran");
          const last = db.lastRun.get("at") ?? scheduledAt - 1_000;
          if (scheduledAt !== last + 1_000 || now < scheduledAt)
            db.violations.set("cron", `the run for ${scheduledAt} followed ${last}, at ${now}`);
          db.lastRun.set("at", scheduledAt);
        },
      },
    }),
    { everySecond: { schedule: "* * * * * *", missed: "all" } },
  );

type LockStore = ReturnType<typeof defineLockStore>;

/** One attempt to take a lock. If it does not release the lock, its lease expires. */
interface Attempt {
  readonly name: string;
  readonly mode: "read" | "write" | number | undefined;
  readonly wait: boolean;
  /** Unique to the attempt. */
  readonly holder: string;
  readonly ttlMs: number;
  readonly releases: boolean;
}

/**
 * Creates the service of the profiles `store-locks` and `store-clocks`: a cron job, and clients
 * that compete for a few locks, a semaphore and a read-write lock.
 */
export function lockService(): SimulatedService<Attempt, number> {
  /** The tokens that replicas have stored, and those that clients have received. */
  const [stored, received] = [new Tokens(), new Tokens()];
  let coordinators = 0;
  let violation: OracleViolation | undefined;
  let runAtHealing: number | undefined;
  const check = (): void => {
    if (violation !== undefined) throw violation;
  };
  let firstTime: number | undefined;
  const checkTime = (time: number): void => {
    firstTime ??= time;
    if (Math.abs(time - firstTime) > maxTimeErrorMs)
      throw new OracleViolation("store time", `the time moved from ${firstTime} to ${time}`);
  };
  return createStoreService<LockStore, Attempt, number>({
    definition: defineLockStore(),
    onOpen: (store, time) =>
      void contend(store, time, ++coordinators, received).catch((error: unknown) => {
        violation ??= toViolation(error, "store error");
      }),
    workload: {
      next: ({ random, number }) => ({
        ...random.pick(claims),
        wait: random.chance(3, 4),
        holder: `holder ${number}`,
        ttlMs: random.between(100, 400),
        releases: random.chance(3, 4),
      }),
    },
    call: (store, attempt) => tryLockInTime(store, attempt, received, checkTime),
    // Replicas apply entries in order, so each token is first seen in the order of the log.
    checkState: (db) => {
      check();
      const checkpoint = db.leaseClock.get("");
      if (checkpoint !== undefined) checkTime(checkpoint.checkpointAt);
      const cron = db.violations.get("cron");
      if (cron !== undefined) throw new OracleViolation("cron", cron);
      for (const { key, value } of db.lockHolders.range())
        stored.add(key[0], String(value.value), value.token, stored.getHighest(key[0]));
      for (const name of new Set(claims.map((claim) => claim.name)))
        checkExclusion(name, db.lockClaims.range({ prefix: [name] }), received);
    },
    checkFinalState: check,
    findUnfinished: (db) => {
      const lastRun = db.lastRun.get("at") ?? 0;
      runAtHealing ??= lastRun;
      if (lastRun <= runAtHealing) return "the next run of the cron job";
      return db.lockClaims.range().length > 0 ? "leases to expire" : null;
    },
  });
}

/** Checks that the holders are the start of the queue, and may hold the lock together. */
function checkExclusion(
  name: string,
  queue: readonly { value: { token: number; slot?: number } }[],
  received: Tokens,
): void {
  const holders = queue.map(({ value }) => value).filter(({ token }) => token !== 0);
  // A token that no client has received counts as a reader's.
  const isReader = (token: number): boolean =>
    (received.getHolder(name, token) ?? "readers") === "readers";
  const slots = new Set(
    holders.map(({ slot = semaphoreSize }) => slot).filter((slot) => slot < semaphoreSize),
  );
  const mayShare =
    name === "lock/read-write"
      ? holders.every(({ token }) => isReader(token))
      : slots.size === holders.length;
  const isInOrder = queue.slice(0, holders.length || 1).every(({ value }) => value.token !== 0);
  if (!isInOrder || (holders.length > 1 && !mayShare))
    throw new OracleViolation("exclusion", `${name} has the queue ${JSON.stringify(queue)}`);
  if (holders.length > 1) sometimes(`${name} shared`);
}

/** Takes the same locks as the workload, through the client that applications use. */
async function contend(
  store: Store<LockStore>,
  { clock, scheduler }: ProcessTime,
  id: number,
  received: Tokens,
): Promise<void> {
  const coordinator = createCoordinator(store, { clock, scheduler });
  for (let turn = 0; turn < locksPerCoordinator; turn++) {
    const name = names[(id + turn) % names.length] as string;
    const highest = received.getHighest(`lock/${name}`);
    try {
      const lock = await coordinator.lock(name, { ttlMs: 600, timeoutMs: 2_000 });
      sometimes("coordinator got a lock");
      received.add(`lock/${name}`, `coordinator ${id}/${turn}`, lock.token, highest);
      await new Promise<void>((resolve) => scheduler.setTimer(300 * turn, resolve));
      await lock.release();
    } catch (error) {
      // The node may have no quorum, or may have been stopped or removed.
      const isTimeout = isCoordinationError(error) && error.code === "OCTOPII_TIMEOUT";
      if (!isTimeout && !isCoreError(toCoreError(error))) throw error;
    }
  }
}

/** Calls {@link tryLock}, and checks the store time before and after it. */
async function tryLockInTime(
  store: Store<LockStore>,
  attempt: Attempt,
  received: Tokens,
  checkTime: (time: number) => void,
): Promise<number> {
  const before = await store.commands.now();
  checkTime(before);
  const token = await tryLock(store, attempt, received).catch((error: unknown) => {
    if (!isRejection(error)) throw error;
    sometimes("lease expired");
    return null;
  });
  const after = await store.queries.now();
  checkTime(after);
  if (after < before)
    throw new OracleViolation("store time", `a query saw ${after} after a command saw ${before}`);
  if (token === null && after < before + attempt.ttlMs) {
    const message = `a lease of ${attempt.ttlMs} ms ended within ${after - before} ms`;
    throw new OracleViolation("lease", message);
  }
  return token ?? 0;
}

/** @returns the fencing token, or 0 if another client holds the lock. */
async function tryLock(
  { commands }: Store<LockStore>,
  { name, mode, wait, holder, ttlMs, releases }: Attempt,
  received: Tokens,
): Promise<number> {
  const highest = received.getHighest(name);
  const lease = await commands.leaseGrant(ttlMs);
  const value = mode === undefined ? holder : "";
  const claim = await commands.lockEnqueue({ name, lease, value, mode, wait });
  const token = claim.token || (await commands.leaseKeepAlive(lease)).token;
  if (token !== 0) {
    sometimes("lock granted");
    // Readers that are granted together have the same token.
    received.add(name, mode === "read" ? "readers" : holder, token, highest);
  }
  if (releases) await commands.leaseRevoke(lease);
  return token;
}

/** Checks that each token of a lock has one holder, and exceeds the tokens before it. */
class Tokens {
  readonly #holders = new Map<string, string>();
  readonly #highest = new Map<string, number>();

  getHighest(name: string): number {
    return this.#highest.get(name) ?? 0;
  }

  getHolder(name: string, token: number): string | undefined {
    return this.#holders.get(`${name} ${token}`);
  }

  /** @param earlier - a token that is known to have been granted before this one. */
  add(name: string, holder: string, token: number, earlier: number): void {
    const known = this.getHolder(name, token);
    if (known === holder) return;
    if (known !== undefined || token <= earlier) {
      const message = `${holder} got token ${token} for lock ${name}, after ${known ?? "another holder"} got ${known === undefined ? earlier : token}`;
      throw new OracleViolation("fencing token", message);
    }
    this.#holders.set(`${name} ${token}`, holder);
    this.#highest.set(name, Math.max(token, this.getHighest(name)));
  }
}
