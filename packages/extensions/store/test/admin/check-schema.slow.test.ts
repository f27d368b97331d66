import { startCluster } from "@octopii/test-helpers/simulated-store-cluster";
import { describe, expect, it, vi } from "vitest";
import { z } from "zod";
import { checkSchema, type SchemaCheck, type SchemaCheckOptions } from "../../src/admin.ts";
import {
  type CommandContext,
  defineModule,
  defineStore,
  type StoreDefinition,
  table,
} from "../../src/index.ts";

const hourMs = 3_600_000;
const user = z.object({ email: z.string(), team: z.string(), tags: z.array(z.string()) });
const runHandler = vi.fn();
const mail = { input: z.object({ to: z.string() }), run: async () => runHandler() };
const remind = { input: z.string(), run: () => runHandler() };
const tables = {
  users: table(user).index("team", ["team"]),
  sessions: table<number>({ ttlMs: hourMs }),
};

function seed({ db, enqueue, schedule }: CommandContext): void {
  for (let id = 0; id < 700; id++)
    db.users?.set(`u${id}`, { email: `${id % 690}@a`, team: "t", tags: [] });
  db.sessions?.set("default", 1);
  db.sessions?.set("permanent", 1, { ttlMs: Infinity });
  db.sessions?.set("expired", 1, { ttlMs: 1 });
  for (const to of ["ann", "bob"]) enqueue("mail", { to }, { delayMs: hourMs });
  schedule({ key: "soon", afterMs: hourMs }, "remind", "text");
}

const base = { name: "app", tables, commands: { seed, remind }, jobs: { mail } };
const define = (changes: object = {}): StoreDefinition =>
  defineStore({ ...base, ...changes } as never);
const withTables = (changes: object, rest: object = {}) =>
  define({ tables: { ...tables, ...changes }, ...rest });
const withMigration = (step: (context: CommandContext, cursor: never) => unknown, rest = {}) =>
  define({ version: 2, migrations: { 2: { from: tables, step } }, ...rest });

/** Starts a cluster with data, and returns a function that checks a definition against it. */
async function start(running = define()) {
  const cluster = await startCluster(running);
  const { seed: runSeed } = cluster.leader().commands as Record<string, () => Promise<void>>;
  await cluster.run(runSeed?.() as Promise<void>);
  await cluster.world.runFor(10);
  async function check(definition: StoreDefinition, options?: SchemaCheckOptions) {
    await cluster.run(cluster.leader().backup("/a.backup"));
    const { fileSystem, scheduler } = cluster.leaderProcess();
    return cluster.run(checkSchema(definition, "/a.backup", options, { fileSystem, scheduler }));
  }
  return { cluster, check };
}

const listHarm = ({ findings }: SchemaCheck) => findings.filter(({ isHarmful }) => isHarmful);
const finding = (name: string, text: string, rest: object = {}) =>
  expect.objectContaining({ name, message: expect.stringContaining(text), ...rest });
const countHarm = (check: SchemaCheck) =>
  Object.fromEntries(listHarm(check).map(({ name, count }) => [name, count]));

describe("checkSchema", () => {
  it("finds no harm in the running definition, and promises no rollback", async () => {
    const { check } = await start();
    const users = { rows: 700, expiring: 0 };
    const sessions = { rows: 2, expiring: 1 };
    expect(await check(define())).toEqual({
      isSafe: true,
      migration: null,
      tables: [
        { name: "sessions", before: sessions, after: sessions },
        { name: "users", before: users, after: users },
      ],
      findings: [finding("rollback", "cannot know")],
    });
  });

  it("lists the indexes to build and to drop, and the rows that they cannot hold", async () => {
    const { check } = await start();
    const users = table(user)
      .unique("email", ["email"])
      .index("both", ["team", "email"])
      .index("tags", ["tags"] as never);
    const result = await check(withTables({ users }));
    expect(listHarm(result)).toEqual([
      finding("index:users.email", "users.email", {
        count: 10,
        examples: Array(3).fill(expect.any(String)),
      }),
      finding("index:users.tags", "users.tags", { count: 700 }),
    ]);
    expect(listHarm(result)[0]?.examples?.[0]).toBe('Row "u690" has the same values as row "u0".');
    expect(result.findings).toContainEqual(
      finding("index:users.both", "users.both (team, email) will be built"),
    );
    expect(result.findings).toContainEqual(
      finding("index:users.team", "users.team (team) will be dropped"),
    );
    expect(result.isSafe).toBe(false);
  });

  it("counts rejected rows, and undeclared fields and tables, as harm", async () => {
    const { check } = await start();
    const strict = await check(
      withTables({ users: table(user.extend({ email: z.string().min(5) })) }),
    );
    expect(listHarm(strict)).toEqual([finding("rejected:users.email", "users", { count: 110 })]);
    expect(listHarm(strict)[0]?.examples?.[0]).toMatch(/^Row "u0": .*email: Too small/);
    const smaller = await check(define({ tables: { users: table(user.omit({ tags: true })) } }));
    expect(countHarm(smaller)).toEqual({ "orphaned:users.tags": 700, "orphaned:sessions": 2 });
  });

  it("checks array indexes, and stops at a backfill that would skip the rows", async () => {
    const { check } = await start();
    const harmOf = async (users: unknown) => countHarm(await check(withTables({ users })));
    const coded = user.extend({ codes: z.array(z.string()).default(["a"]) });
    const unique = table(coded).unique("code", ["codes[]"]);
    expect(await harmOf(unique)).toEqual({ "missing:users.codes": 700 });
    const invalid = table(user.extend({ cc: z.email().default("") }));
    expect(await harmOf(invalid)).toEqual({ "rejected:users.cc": 700 });
    const indexed = table(user)
      .unique("tag", ["tags[]"])
      .index("team", ["team[]"] as never);
    expect(await harmOf(indexed)).toEqual({ "index:users.team": 700 });
  });

  it("stops when a table with rows passes to a module, or from one", async () => {
    const include = [defineModule({ tables: { users: table<number>() } })];
    const modular = define({ tables: { sessions: tables.sessions }, include });
    const { cluster, check } = await start();
    expect(countHarm(await check(modular))).toEqual({ "reassigned:users": 700 });
    await cluster.powerCycle([1, 2, 3], 0, modular);
    await cluster.elect();
    await cluster.world.runFor(4_000);
    expect(countHarm(await check(modular))).toEqual({});
    expect(countHarm(await check(define()))).toEqual({ "reassigned:users": 700 });
  });

  it("does not blame a deploy for a table that the running code lacks too", async () => {
    const { cluster, check } = await start();
    const smaller = define({ tables: { users: tables.users } });
    await cluster.powerCycle([1, 2, 3], 0, smaller);
    await cluster.elect();
    await cluster.world.runFor(4_000);
    expect(listHarm(await check(smaller))).toEqual([]);
  });

  it("names each difference that a migration makes, even if the row count stays", async () => {
    const { check } = await start();
    function migrate({ db }: CommandContext) {
      db.users?.delete("u0");
      db.users?.set("new", { email: "", team: "t" });
      db.users?.set("u1", { email: "1@a", team: "t" });
      db.users?.set("u2", { email: "2@a", team: "other", tags: [] });
      db.users?.set("u3", { tags: [], team: "t", email: "3@a" });
      db.sessions?.set("permanent", 1, { ttlMs: hourMs });
    }
    const users = table(user.partial());
    expect(
      countHarm(await check(withMigration(migrate, { tables: { ...tables, users } }))),
    ).toEqual({
      "deleted:users": 1,
      "dropped:users.tags": 1,
      "changed:users.team": 1,
      "shortened:sessions": 1,
    });
  });

  it("reports what onElected changes, except in the tables that a module owns", async () => {
    const { check } = await start();
    const next = define({ onElected: ({ db }: CommandContext) => db.sessions?.set("default", 2) });
    expect(countHarm(await check(next))).toEqual({ "changed:sessions": 1 });
    expect(countHarm(await check({ ...next, ownedTables: ["sessions"] }))).toEqual({
      "reassigned:sessions": 2,
    });
  });

  it("bounds the findings for rows with arbitrary field names", async () => {
    const fields = Object.fromEntries(Array.from({ length: 300 }, (_, at) => [`f${at}`, at]));
    const migrate = ({ db }: CommandContext) => db.users?.set("u0", fields);
    const next = withMigration(migrate, { tables: { ...tables, users: table() } });
    const harm = listHarm(await (await start()).check(next));
    expect(harm).toHaveLength(201);
    expect(harm.at(-1)?.name).toBe("added:users.*");
  });

  it.each([
    ["a new TTL", { users: table(user, { ttlMs: hourMs }) }, true],
    ["a shorter TTL", { sessions: table({ ttlMs: 1_000 }) }, true],
    ["a longer TTL", { sessions: table({ ttlMs: 2 * hourMs }) }, false],
    ["a removed TTL", { sessions: table() }, false],
  ])("reports %s", async (_, changes, isHarmful) => {
    const { findings } = await (await start()).check(withTables(changes));
    expect(findings.filter(({ name }) => name.startsWith("ttl:"))).toMatchObject([{ isHarmful }]);
  });

  it.each([
    ["type", { jobs: {}, commands: { seed } }],
    [
      "input",
      {
        jobs: { mail: { ...mail, input: z.object({ to: z.number() }) } },
        commands: { seed, remind: { ...remind, input: z.number() } },
      },
    ],
  ])("reports jobs and timers whose %s is no longer accepted", async (_, changes) => {
    expect(listHarm(await (await start()).check(define(changes)))).toEqual([
      finding("job:mail", "2 jobs of type mail", { count: 2 }),
      finding("timer:remind", "1 timer of command remind", { count: 1 }),
    ]);
  });

  it("reports rows that the schema accepts only by changing them", async () => {
    const { check } = await start();
    const changed = user.extend({ age: z.number().default(0) });
    const filled = table(changed);
    const declared = await check(withTables({ users: filled }));
    expect(listHarm(declared)).toEqual([]);
    expect(declared.findings.map(({ name }) => name)).toContain("backfilled:users.age");
    const unique = await check(withTables({ users: filled.unique("age", ["age"]) }));
    expect(countHarm(unique)).toMatchObject({ "missing:users.age": 700 });
    const converted = await check(withTables({ sessions: table(z.coerce.string()) }));
    expect(listHarm(converted)).toEqual([finding("converted:sessions", "converts", { count: 2 })]);
  });

  it("reports the rows that a shorter TTL deletes at once", async () => {
    const [brief, longer] = [3_000, hourMs].map((ttlMs) =>
      withTables({ users: table(user, { ttlMs }) }),
    ) as [StoreDefinition, StoreDefinition];
    const { cluster, check } = await start(brief);
    await cluster.powerCycle([1, 2, 3], 0, longer);
    await cluster.elect();
    await cluster.world.runFor(4_000);
    const result = await check(brief);
    expect(countHarm(result)).toEqual({ "deleted:users": 700, "ttl:users": undefined });
  });

  it("counts a shorter retention of a module or of dead letters as harm", async () => {
    const { check } = await start(define({ settings: { log: { maxAgeMs: hourMs } } }));
    const jobs = { mail: { ...mail, deadLetterRetentionMs: hourMs } };
    expect(listHarm(await check(define({ jobs, settings: { log: { maxAgeMs: 1 } } })))).toEqual([
      finding("retention:mail.deadLetterRetentionMs", "falls"),
      finding("retention:log.maxAgeMs", "falls"),
    ]);
  });

  it("says what a rollback would cost", async () => {
    const { check } = await start(withTables({ spare: table(user).unique("email", ["email"]) }));
    const { findings } = await check(withTables({ spare: table(user), sessions: table() }));
    expect(findings.at(-1)?.message).toMatch(/rows of sessions .* expire.* index spare\.email/);
  });

  it("ignores finished jobs, and timers that onElected cancels", async () => {
    const { cluster, check } = await start();
    const { jobs } = cluster.leader();
    for (const { id } of (await cluster.run(jobs.list({ name: "mail", state: "delayed" }))).jobs)
      await cluster.run(jobs.cancel(id));
    const onElected = ({ cancel }: CommandContext) => void cancel("soon");
    expect(listHarm(await check(define({ jobs: {}, commands: { seed }, onElected })))).toEqual([]);
  });

  it("checks the migrated copy, and neither changes the cluster nor runs its work", async () => {
    const { cluster, check } = await start();
    const users = table(user.extend({ age: z.number() })).unique("email", ["email"]);
    function migrate({ db, enqueue, schedule }: CommandContext, cursor: string | undefined) {
      const page = db.users?.page({ cursor, limit: 100 });
      for (const { key, value } of page?.entries ?? [])
        if (String(key) >= "u690" && String(key) < "u7") db.users?.delete(key);
        else db.users?.set(key, { ...(value as object), age: 0 });
      if (cursor !== undefined) return page?.cursor;
      db.sessions?.delete("default");
      db.sessions?.set("moved", 1);
      enqueue("mail", { to: "cy" });
      schedule({ key: "now", afterMs: 0 }, "remind", "text");
      return page?.cursor;
    }
    const result = await check(withMigration(migrate, { tables: { ...tables, users } }));
    const harm = { "added:users.age": 690, "deleted:users": 10, "deleted:sessions": 1 };
    expect(countHarm(result)).toEqual(harm);
    expect(result.findings).toContainEqual(finding("rollback", "cannot return"));
    expect(result).toMatchObject({
      migration: { steps: 7, durationMs: expect.any(Number) },
      tables: [
        { before: { rows: 2, expiring: 1 }, after: { rows: 2, expiring: 1 } },
        { before: { rows: 700 }, after: { rows: 690 } },
      ],
    });
    await cluster.world.runFor(1_000);
    expect(runHandler).not.toHaveBeenCalled();
    expect((await check(define())).tables[1]?.before.rows).toBe(700);
  });

  it("runs a migration whose lookup needs several transactions of defaults", async () => {
    const { check } = await start(
      withTables({ users: table(user).index("plan", ["plan" as never]) }),
    );
    const users = table(user.extend({ plan: z.string().default("free") })).index("plan", ["plan"]);
    const step = ({ db }: CommandContext): never => {
      const { plan } = (db.users?.by ?? {}) as { plan: { count(options: object): number } };
      throw new Error(`${plan.count({ prefix: ["free"] })} free users`);
    };
    const next = define({ version: 2, migrations: { 2: { from: { users }, step } } });
    const { findings } = await check(next, { maxEntryBytes: 65_536 });
    expect(findings).toEqual([finding("migration", "700 free users")]);
  });

  it("names the row that does not fit from", async () => {
    const from = { users: table(user.extend({ email: z.string().regex(/^(?!689@)/) })) };
    const next = define({ version: 2, migrations: { 2: { from, rows: {} } } });
    const { findings } = await (await start()).check(next);
    expect(findings).toEqual([finding("migration", 'fails at row "u689" of table users')]);
  });

  it.each([
    [
      "is missing",
      define({ version: 3, migrations: { 3: { from: {}, rows: {} } } }),
      "migrations[2]",
    ],
    ["throws", withMigration(() => JSON.parse("{")), "JSON"],
    ["makes no progress", withMigration(() => "same"), "does not advance"],
    ["ends the process", withMigration(() => process.exit(1)), "process.exit()"],
    [
      "writes an invalid row",
      withMigration(({ db }) => db.users?.set("a", {})),
      "an invalid value",
    ],
    [
      "writes too much in one step",
      withMigration(({ db }) => db.sessions?.set("a", "x".repeat(5_000))),
      "a log entry holds",
    ],
  ])("reports a migration that %s", async (_, definition, text) => {
    const result = await (await start()).check(definition, { maxEntryBytes: 4_096 });
    expect(result).toMatchObject({ isSafe: false, migration: null, tables: [] });
    expect(result.findings).toEqual([finding("migration", text, { isHarmful: true })]);
  });

  it.each([
    ["has endless steps", (_: unknown, cursor = 0) => cursor + 1],
    [
      "never returns",
      () => {
        for (;;);
      },
    ],
  ])("stops a migration that %s", async (_, step) => {
    const result = await (await start()).check(withMigration(step), { maxMigrationMs: 20 });
    expect(result.findings).toEqual([finding("migration", "within 20 ms", { isHarmful: true })]);
  });

  it("reports another store's name, and code that is older than the data", async () => {
    const { check } = await start(define({ version: 2 }));
    const renamed = await check(define({ name: "other", version: 2 }));
    expect(listHarm(renamed)).toEqual([finding("version", "the store app")]);
    expect(listHarm(await check(define()))).toEqual([finding("version", "Deploy version 2")]);
  });

  it("rejects invalid arguments", async () => {
    await expect(checkSchema({} as never, "/a")).rejects.toThrow("defineStore()");
    await expect(checkSchema(define(), "/a", { maxMigrationMs: 0 })).rejects.toThrow("maxMigr");
  });
});
