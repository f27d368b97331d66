import {
  defineStore,
  isRejection,
  type ReadonlyTable,
  type Store,
  type Table,
  table,
} from "../../../packages/extensions/store/src/index.ts";
import { isDefiniteFailure } from "../../../packages/testkit/simulator/src/cluster/calls.ts";
import { sometimes } from "../../../packages/testkit/simulator/src/io/current-run.ts";
import {
  type StoreInput,
  type StoreOutput,
  storeModel,
} from "../../../packages/testkit/simulator/src/linearizability/index.ts";
import { OracleViolation } from "../../../packages/testkit/simulator/src/oracles/violation.ts";
import type { SimulatedService } from "../../../packages/testkit/simulator/src/service/service.ts";
import {
  createStoreService,
  type TablesOf,
} from "../../../packages/testkit/simulator/src/store/store-service.ts";
import type { SeededRandom } from "../../../packages/testkit/testing/src/index.ts";
import { CausalChecker, drawSessionRequest, type SessionRequest } from "./causal-checker.ts";
import { FeedChecker } from "./feed-checker.ts";
import type { KeyValueSizes } from "./key-value-service.ts";

const accounts = 5;
const initialBalance = 100;

interface Account {
  readonly balance: number;
  /** The schema version of the code that wrote it. A migration increments it. */
  readonly version: number;
}

/** Sets or deletes a register. */
interface Write {
  readonly number: number;
  readonly key: string;
  readonly value: string | null;
  /** The build of the caller. */
  readonly build: number;
}

/** Build 1 adds only a table, without raising `version`. Build 2 has a migration. */
const lastBuild = 2;

const tables = {
  registers: table<string>(),
  accounts: table<Account, number>(),
  /** The job ID of each committed write. */
  writes: table<string, number>(),
  /** The due time of each pending timer. */
  timers: table<number, number>(),
  journal: table<number>(),
  /** A message by oracle. A handler cannot throw it, because its run may be discarded. */
  violations: table<string>(),
};

/**
 * Each write also transfers money, schedules a timer, enqueues a job and feeds the watchers, so
 * that a fault at any commit tests all of them.
 */
const defineBank = (
  build: number,
  deliver: (number: number, id: string) => void,
  version: number,
  sessions: CausalChecker["module"],
) =>
  defineStore({
    name: "bank",
    include: [sessions],
    version,
    release: build,
    // Clients and their watches outlive the deploy.
    minCallerVersion: 1,
    tables: {
      ...tables,
      ...((build > 0 ? { unused: table() } : {}) as object),
    },
    migrations: version === 1 ? {} : { 2: { from: { accounts: tables.accounts }, step: migrate } },
    commands: {
      write: ({ db, now, random, reject, schedule, cancel, enqueue }, write: Write) => {
        const { number, key, value } = write;
        const mismatch = findMismatch(db.accounts, version);
        if (mismatch !== null) return db.violations.set("migration", mismatch);
        if (write.build > build)
          return db.violations.set(
            "release",
            `a write of build ${write.build} ran on build ${build}`,
          );
        if (db.writes.get(number) !== undefined)
          return db.violations.set("exactly once", `write ${number} was committed twice`);
        if (value !== null) db.registers.set(key, value);
        else if (!db.registers.delete(key)) throw reject("NOT_FOUND");
        const draw = (below: number): number => Math.floor(random() * below);
        const amount = 1 + draw(20);
        for (const change of [-amount, amount]) {
          const account = draw(accounts);
          const balance = (db.accounts.get(account)?.balance ?? initialBalance) + change;
          db.accounts.set(account, { balance, version });
        }
        const afterMs = draw(500);
        db.timers.set(number, now + afterMs);
        schedule({ key: `timer ${number}`, afterMs }, "fire", number);
        if (draw(3) === 0 && db.timers.delete(number - 2)) cancel(`timer ${number - 2}`);
        db.writes.set(number, enqueue("deliver", number));
        const position = db.journal.get("second") ?? 0;
        db.journal.set("first", position + 1);
        db.journal.set("second", position + 2);
      },
      fire: ({ db, now }, number: number) => {
        sometimes("timer fired");
        const mismatch = findMismatch(db.accounts, version);
        if (mismatch !== null) db.violations.set("migration", mismatch);
        const due = db.timers.get(number);
        if (due === undefined || now < due)
          db.violations.set("timer", `timer ${number} fired early, twice or after a cancellation`);
        db.timers.delete(number);
      },
    },
    queries: {
      read: ({ db }, [key, callerBuild]: [string, number]) => {
        if (callerBuild > build)
          throw new Error(`a read of build ${callerBuild} ran on build ${build}`);
        const mismatch = findMismatch(db.accounts, version);
        if (mismatch !== null) throw new Error(mismatch);
        return db.registers.get(key) ?? null;
      },
    },
    jobs: { deliver: async (number: number, { id }) => deliver(number, id) },
  });

/** Upgrades one account in each step, so that faults interrupt the migration. */
function migrate(
  { db }: { readonly db: { readonly accounts: Pick<Table<Account, number>, "page" | "set"> } },
  cursor: number | undefined,
): number | undefined {
  sometimes("migration step");
  const page = db.accounts.page({ limit: 1, cursor });
  for (const { key, value } of page.entries)
    db.accounts.set(key, { ...value, version: value.version + 1 });
  return page.cursor;
}

/** Detects a handler on the wrong code, and a migration step that was skipped or repeated. */
function findMismatch(rows: ReadonlyTable<Account, number>, version: number): string | null {
  const row = rows.range().find(({ value }) => value.version !== version);
  if (row === undefined) return null;
  return `a handler of version ${version} read account ${row.key} of version ${row.value.version}`;
}

type Bank = ReturnType<typeof defineBank>;
type BankInput = StoreInput & { readonly number?: number; readonly session?: SessionRequest };

/** Creates the service of the `store` profiles. Its history is that of a key-value store. */
export function bankService(sizes: KeyValueSizes): SimulatedService<StoreInput, StoreOutput> {
  const keys = Array.from({ length: sizes.keys }, (_, i) => `key ${i}`);
  const padding = "-".repeat(sizes.valueBytes);
  const audit = new Audit();
  const feeds = new FeedChecker();
  const sessions = new CausalChecker();
  const deliver = audit.deliver.bind(audit);
  const builds = [0, 1, lastBuild].map((build) =>
    defineBank(build, deliver, build < lastBuild ? 1 : 2, sessions.module),
  );
  let deployed = 0;
  let mayDeploy = true;
  return createStoreService<Bank, BankInput, StoreOutput>({
    get definition() {
      return builds[deployed] as Bank;
    },
    endDeploy: () => {
      mayDeploy = false;
    },
    workload: {
      next: ({ random, number }) => {
        // From then on, each node that a fault restarts runs that build. The cluster must
        // have seen build 0 first, and a migration cannot be rolled back.
        if (random.chance(1, 10) && mayDeploy && audit.hasCommitted && deployed < lastBuild)
          deployed = random.chance(1, 8) ? lastBuild : 1 - deployed;
        const input = drawInput(random, random.pick(keys), `${padding}v${number}`, number);
        return random.chance(1, 3) ? { ...input, session: drawSessionRequest(random) } : input;
      },
      model: storeModel(),
      finalReads: () => keys.map((key) => ({ kind: "get", key })),
    },
    call: async (store, input, consistency) => {
      if (input.session) sessions.start(store.time.clock, input.session);
      const build = store.definition ? builds.indexOf(store.definition) : 0;
      if (build > deployed) sometimes("call during a rollback");
      return input.kind === "get"
        ? { kind: "get", value: await store.queries.read([input.key, build], { consistency }) }
        : audit.write(store, input, build);
    },
    onOpen: (store, { clock, scheduler }) => {
      feeds.watch(store, scheduler);
      sessions.add(clock, store);
    },
    checkState: (db) => {
      feeds.check();
      sessions.check();
      checkInvariants(db);
    },
    checkFinalState: (db) => {
      feeds.check();
      sessions.check();
      audit.check(db);
    },
    findUnfinished: (db, node) => {
      feeds.check();
      const [timer] = db.timers.range({ limit: 1 });
      if (timer !== undefined) return `timer ${timer.key}`;
      return feeds.findLag(node, db.journal.get("second") ?? 0) ?? audit.findUndelivered(db);
    },
  });
}

function drawInput(random: SeededRandom, key: string, value: string, number: number): BankInput {
  const draw = random.below(10);
  if (draw < 5) return { kind: "put", key, value, number };
  return draw < 8 ? { kind: "get", key } : { kind: "delete", key, number };
}

function checkInvariants(db: TablesOf<Bank>): void {
  const [violation] = db.violations.range();
  if (violation !== undefined) throw new OracleViolation(violation.key, violation.value);
  const entries = db.accounts.range();
  const surplus = entries.reduce((sum, { value }) => sum + value.balance - initialBalance, 0);
  if (surplus !== 0) throw new OracleViolation("bank total", `the total is off by ${surplus}`);
}

/** Compares what clients and the receiver of jobs have seen with the committed writes. */
class Audit {
  /** Whether each write was committed, according to its client. Unknown outcomes are missing. */
  readonly #outcomes = new Map<number, boolean>();
  readonly #started = new Set<number>();
  /** The ID of each attempt to run each write's job. */
  readonly #attempts = new Map<number, string[]>();

  hasCommitted = false;

  async write(store: Store<Bank>, input: BankInput, build: number): Promise<StoreOutput> {
    const { key, number = 0 } = input;
    const value = input.kind === "put" ? input.value : null;
    this.#started.add(number);
    try {
      const options = number % 3 === 0 ? { idempotencyKey: `write ${number}` } : {};
      await store.commands.write({ number, key, value, build }, options);
      this.hasCommitted = true;
      this.#outcomes.set(number, true);
      return value === null ? { kind: "delete", existed: true } : { kind: "put" };
    } catch (error) {
      if (isDefiniteFailure(error)) this.#outcomes.set(number, false);
      if (isRejection(error)) return { kind: "delete", existed: false };
      throw error;
    }
  }

  deliver(number: number, id: string): void {
    const ids = [...(this.#attempts.get(number) ?? []), id];
    this.#attempts.set(number, ids);
    if (!this.#isDelivered(number)) throw new Error("The receiver is unavailable.");
    sometimes(ids.length === 1 ? "job delivered" : "job retried");
  }

  findUndelivered(db: TablesOf<Bank>): string | null {
    for (const number of this.#started)
      if (!this.#isDelivered(number) && db.writes.get(number) !== undefined)
        return `the job of write ${number}`;
    return null;
  }

  check(db: TablesOf<Bank>): void {
    for (const [number, isCommitted] of this.#outcomes) {
      if (isCommitted === (db.writes.get(number) !== undefined)) continue;
      throw isCommitted
        ? new OracleViolation("acknowledged write", `write ${number} was acknowledged but is lost`)
        : new OracleViolation("failed write", `write ${number} failed but was committed`);
    }
    for (const [number, ids] of this.#attempts) {
      const committed = db.writes.get(number);
      if (ids.every((id) => id === committed)) continue;
      const message = `the job of write ${number} ran as ${ids.join(", ")}, but ${committed ?? "none"} was committed`;
      throw new OracleViolation("job", message);
    }
  }

  /** The first attempt of one job in five fails. */
  #isDelivered(number: number): boolean {
    return (this.#attempts.get(number)?.length ?? 0) > (number % 5 === 0 ? 1 : 0);
  }
}
