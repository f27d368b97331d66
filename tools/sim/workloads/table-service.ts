import {
  defineStore,
  isRejection,
  type QueryContext,
  type Store,
  table,
  type UniqueViolation,
} from "../../../packages/extensions/store/src/index.ts";
import { sometimes } from "../../../packages/testkit/simulator/src/io/current-run.ts";
import { OracleViolation } from "../../../packages/testkit/simulator/src/oracles/violation.ts";
import type { SimulatedService } from "../../../packages/testkit/simulator/src/service/service.ts";
import { createStoreService } from "../../../packages/testkit/simulator/src/store/store-service.ts";
import type { SeededRandom } from "../../../packages/testkit/testing/src/index.ts";
import { checkIndexes, findIndexWork } from "./check-indexes.ts";
import { LiveChecker } from "./live-checker.ts";

/** Indexed values are in angle brackets, so that {@link checkIndexes} finds them in an entry. */
interface User {
  readonly id: number;
  readonly email: string;
  readonly team: string;
  readonly handle: string | null;
  readonly tags: readonly string[];
  readonly expiresAt: number;
}

type Write =
  | { readonly kind: "set"; readonly user: Omit<User, "expiresAt">; readonly ttlMs: number }
  | { readonly kind: "extend"; readonly id: number; readonly ttlMs: number }
  | { readonly kind: "delete"; readonly id: number };

const userCount = 32;
const writesPerOperation = 3;
const fixIntervalMs = 300;
/** With this limit and the long keys, one step of a build indexes at most `maxStepRows`. */
const maxEntryBytes = 4_096;
const maxStepRows = 8;
const toKey = (id: number): string => String(id).padStart(60, "0");

const base = table<User>().unique("email", ["email"]);
/** Build 1 adds two indexes and changes one. Build 2 removes one, and is never rolled back. */
const userTables = [
  base.index("team", ["team"]),
  base.index("team", ["team", "email"]).unique("handle", ["handle"]).index("tag", ["tags[]"]),
  table<User>()
    .index("team", ["team", "email"])
    .unique("handle", ["handle"])
    .index("tag", ["tags[]"]),
] as const;

const getTables = (build: number) => ({
  users: userTables[build] as (typeof userTables)[1],
  /** The same rows, without indexes and without expiry. */
  model: table<User, number>(),
  /** The revision of the last write to `model`. */
  revision: table<number>(),
  /** A message by oracle. A handler cannot throw it, because its run may be discarded. */
  violations: table<string>(),
});
type Context = QueryContext<ReturnType<typeof getTables>>;

const defineUsers = (build: number) =>
  defineStore({
    name: "users",
    release: build === 2 ? 1 : 0,
    historyRetentionMs: 3_000,
    tables: getTables(build),
    commands: {
      write: (context, write: Write) => {
        const { db, now, revision } = context;
        const mismatch = findMismatch(context);
        if (mismatch !== null) return db.violations.set("expiry", mismatch);
        const id = write.kind === "set" ? write.user.id : write.id;
        const old = db.users.get(toKey(id));
        db.revision.set("", revision);
        if (write.kind === "delete") {
          db.users.delete(toKey(id));
          db.model.delete(id);
        } else if (write.kind === "set") {
          const user = { ...write.user, expiresAt: now + write.ttlMs };
          try {
            db.users.set(toKey(id), user, { ttlMs: write.ttlMs });
            db.model.set(id, user);
          } catch (error) {
            if (!isRejection(error)) throw error;
            sometimes("duplicate rejected");
            const { index, key } = error.data as UniqueViolation<"users", "email" | "handle">;
            if (db.users.get(key as string)?.[index] === user[index]) throw error;
            db.violations.set("unique", `user ${id} was rejected, but its ${index} is free`);
          }
        } else if (db.users.expire(toKey(id), write.ttlMs)) {
          // Without a TTL of its own, this write keeps the new expiry.
          const user = { ...(old as User), expiresAt: now + write.ttlMs };
          db.users.update(toKey(id), { expiresAt: user.expiresAt });
          db.model.set(id, user);
        }
      },
      /** Clears the duplicate handles that older builds have allowed. */
      fix: ({ db, revision, schedule }) => {
        if (build === 0) return;
        const { state, problems } = db.users.by.handle.status();
        if (state !== "ready") schedule({ key: "fix", afterMs: fixIntervalMs }, "fix");
        if (state !== "failed" || problems[0] === undefined) return;
        sometimes("duplicate fixed");
        const user = { ...(db.users.get(problems[0].key as string) as User), handle: null };
        db.users.update(toKey(user.id), { handle: null });
        db.model.set(user.id, user);
        db.revision.set("", revision);
      },
    },
    queries: {
      check: (context) => findMismatch(context),
      // A live query that reads `now` or more rows would run again, and so hide a stale result.
      user: ({ db }, id: number) => [db.users.get(toKey(id))].filter((user) => user !== undefined),
      team: ({ db }, team: string) =>
        db.users.by.team.range({ prefix: [team] }).map(({ value }) => value),
    },
    onElected: ({ db, schedule }) => {
      if (build === 0) return;
      schedule({ key: "fix", afterMs: fixIntervalMs }, "fix");
      const { state, scannedRows } = db.users.by.handle.status();
      if (state === "building" && scannedRows > maxStepRows) sometimes("index build resumed");
    },
  });

type Users = ReturnType<typeof defineUsers>;

/** Compares the rows that a handler sees with the unexpired rows of the model. */
function findMismatch({ db, now }: Context): string | null {
  const model = db.model.range().filter(({ value }) => value.expiresAt > now);
  const expected = model.map(({ key }) => key).join();
  const { team } = db.users.by;
  for (const rows of team.status().state === "ready" ? [db.users, team] : [db.users]) {
    const ids = rows.keys().map(Number);
    const [actual, count] = [ids.sort((a, b) => a - b).join(), rows.count()];
    if (actual !== expected || count !== model.length)
      return `a handler counted ${count} users and saw ${actual}, but expected ${expected}`;
  }
  return null;
}

function createLiveChecker(): LiveChecker<Users, User> {
  return new LiveChecker<Users, User>([
    ...[0, 1].map((id) => ({
      name: `user ${id}`,
      subscribe: ({ live }: Store<Users>) => live.user(id),
      selects: (user: User) => user.id === id,
    })),
    {
      name: "team <t0>",
      subscribe: ({ live }) => live.team("<t0>"),
      selects: ({ team }) => team === "<t0>",
    },
  ]);
}

function drawWrite(random: SeededRandom): Write {
  // Live queries follow the first two users.
  const id = random.below(random.chance(1, 4) ? 2 : userCount);
  const ttlMs = random.pick([20, 200, 2_000, Infinity, Infinity, Infinity, Infinity]);
  const draw = random.below(10);
  if (draw === 0) return { kind: "delete", id };
  if (draw === 1) return { kind: "extend", id, ttlMs };
  const [email, team] = [`<e${random.below(3 * userCount)}>`, `<t${random.below(4)}>`];
  const handle = random.chance(1, 3) ? null : `<h${random.below(2 * userCount)}>`;
  const tags = Array.from({ length: random.below(3) }, () => `<g${random.below(3)}>`);
  return { kind: "set", user: { id, email, team, handle, tags }, ttlMs };
}

/**
 * Creates the service of the profile `store-tables`: a table with indexes, TTLs and live queries,
 * and a rolling deploy that changes its indexes.
 */
export function tableService(): SimulatedService<Write[], null> {
  const builds = [0, 1, 2].map(defineUsers);
  const live = createLiveChecker();
  let [deployed, rowCount, mostScannedRows] = [0, 0, 0];
  let mayDeploy = true;
  return createStoreService<Users, Write[], null>({
    get definition() {
      return builds[deployed] as Users;
    },
    maxEntryBytes,
    endDeploy: () => {
      mayDeploy = false;
    },
    workload: {
      next: ({ random }) => {
        // From then on, each node that a fault restarts runs that build.
        if (random.chance(1, 10) && mayDeploy && rowCount > 2 * maxStepRows && deployed < 2)
          deployed = random.chance(1, 6) ? 2 : 1 - deployed;
        return Array.from({ length: random.between(1, writesPerOperation) }, () =>
          drawWrite(random),
        );
      },
    },
    call: async ({ commands, queries }, writes, consistency) => {
      const mismatch = writes.length === 1 ? await queries.check(undefined, { consistency }) : null;
      if (mismatch !== null) throw new OracleViolation("expiry", mismatch);
      await Promise.all(writes.map((write) => commands.write(write)));
      return null;
    },
    onOpen: (store, { scheduler }) => live.follow(store, scheduler),
    checkState: (db, rows, crash) => {
      live.check();
      const [violation] = db.violations.range();
      if (violation !== undefined) throw new OracleViolation(violation.key, violation.value);
      checkIndexes(rows, "users");
      rowCount = db.users.count();
      // A build is too short for most faults to hit. The leader is the first to apply each step.
      const { state, scannedRows = 0 } = db.users.by.handle?.status() ?? {};
      if (state === "building" && scannedRows > mostScannedRows) {
        mostScannedRows = scannedRows;
        // A crash after the first rows leaves enough of them for the next leader to resume.
        if (scannedRows <= maxStepRows || scannedRows % 3 === 0) crash();
      }
      live.record(db.revision.get("") ?? 0, () => db.model.range().map(({ value }) => value));
    },
    checkFinalState: () => live.check(),
    findUnfinished: (db, node, rows) => {
      live.check();
      const users = db.users.range().map(({ value }) => value);
      const expiring = users.find(({ expiresAt }) => expiresAt < Infinity);
      if (expiring !== undefined) return `the deletion of user ${expiring.id}`;
      const declared = userTables[deployed]?.indexes ?? [];
      return findIndexWork(rows, "users", declared) ?? live.findLag(node, users);
    },
  });
}
