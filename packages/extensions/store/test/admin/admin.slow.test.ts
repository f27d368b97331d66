import { noopLogger } from "@octopii/common";
import { asClient, getSystem, members } from "@octopii/test-helpers/simulated-cluster";
import { startCluster } from "@octopii/test-helpers/simulated-store-cluster";
import { describe, expect, it } from "vitest";
import { z } from "zod";
import { connectAdmin, type DataReader, openBackup, type RowSelection } from "../../src/admin.ts";
import { defineStore, missing, table } from "../../src/index.ts";

const user = z.object({ email: z.string(), age: z.number(), note: z.string().optional() });
const people = defineStore({
  name: "people",
  tables: {
    users: table<z.infer<typeof user>, number>(user)
      .unique("email", ["email"])
      .index("byAge", ["age"]),
    sessions: table<unknown, [string, number]>({ ttlMs: 60_000 }),
  },
  commands: { logIn: () => "secret" },
  queries: { findUser: ({ db }, email: string) => db.users.by.email.find([email])?.key },
  jobs: { idle: () => undefined },
});

const addUser = (key: number, change: object = {}) => ({
  table: "users",
  key,
  value: { email: `${key}@a`, age: 100 - key, ...change },
});

async function start() {
  const audits: Record<string, unknown>[] = [];
  const logger = {
    ...noopLogger,
    warn: (fields: object) => void ("audit" in fields && audits.push(fields)),
  };
  const { world, run, nodes, follower } = await startCluster(people, { dependencies: { logger } });
  await run(follower().commands.logIn(undefined, { idempotencyKey: "k" }));
  const leader = nodes.findIndex(({ isExecuting }) => isExecuting);
  const connectAs = (role: string, index = (leader + 1) % 3) => {
    const process = world.process(`${role}-${index}`, { identity: asClient(role) });
    return connectAdmin({ addresses: [members[index]?.address as string] }, getSystem(process));
  };
  async function takeBackup() {
    await run(follower().backup("/a.backup"));
    const { fileSystem, scheduler } = world.process(`n${follower().cluster.id}`);
    return run(openBackup("/a.backup", { fileSystem, scheduler }));
  }
  return { world, run, audits, leader, connectAs, takeBackup, admin: connectAs("admin") };
}

describe("an operator's edit", () => {
  it("is validated, maintains indexes, appears in watches and is logged", async () => {
    const { run, admin, audits } = await start();
    const { revision: afterRevision } = await run(admin.describe());
    const revision = await run(admin.edit([addUser(1), addUser(2)]));
    expect(await run(admin.query("findUser", "2@a"))).toBe(2);
    const { value: change } = await run(admin.watch("users", { afterRevision }).next());
    expect(change).toEqual({
      position: expect.any(String),
      modRevision: revision,
      key: 1,
      value: addUser(1).value,
    });
    const logged = {
      caller: "ada",
      role: "admin",
      arguments: { count: 2, rows: ["set 'users' 1", "set 'users' 2"] },
    };
    expect(audits.at(-1)).toMatchObject(logged);
    const refused = [
      [
        addUser(4, { age: "old" }),
        { code: "OCTOPII_STORE_INVALID_VALUE", details: { position: 1 } },
      ],
      [addUser(4, { email: "1@a" }), { code: "UNIQUE_VIOLATION" }],
      [{ ...addUser(4), table: "constructor" }, { code: "OCTOPII_UNKNOWN_NAME" }],
      [{ table: "$settings", key: "catalog" }, { message: expect.stringMatching(/read-only/) }],
    ] as const;
    for (const [edit, error] of refused)
      await expect(run(admin.edit([addUser(3), edit]))).rejects.toMatchObject(error);
    expect(await run(admin.get("users", 3))).toBeUndefined();
  });

  it("is logged with its first 20 keys", async () => {
    const { run, admin, audits } = await start();
    await run(admin.edit(Array.from({ length: 21 }, (_, key) => addUser(key))));
    const rows = Array.from({ length: 20 }, (_, key) => `set 'users' ${key}`);
    expect(audits.at(-1)).toMatchObject({ arguments: { count: 21, rows } });
  });

  it("can be conditional on the old value", async () => {
    const { run, admin } = await start();
    const { value } = addUser(1);
    await run(admin.edit([{ ...addUser(1), expected: { value: undefined } }]));
    for (const old of [undefined, { ...value, age: 1 }])
      await expect(
        run(admin.edit([{ table: "users", key: 1, expected: { value: old } }])),
      ).rejects.toMatchObject({ code: "CONDITION_FAILED", data: { position: 0, value } });
    await run(admin.edit([{ table: "users", key: 1, expected: { value } }]));
    expect(await run(admin.measure("users", "email"))).toEqual({ rows: 0, bytes: 0 });
  });

  it("is applied once although the leader crashes", async () => {
    for (const delayMs of [1, 2, 3, 5, 8]) {
      const { world, run, admin, leader } = await start();
      await run(admin.describe());
      const edited = admin.edit([{ ...addUser(1), expected: { value: undefined } }]);
      await world.runFor(delayMs);
      world.process(`n${leader + 1}`).crash();
      const revision = await run(edited);
      expect(await run(admin.describe())).toMatchObject({ revision });
    }
  });

  it("needs the admin role on every path", async () => {
    const { run, admin, leader, connectAs, audits } = await start();
    const denied = { code: "OCTOPII_PERMISSION_DENIED" };
    const writers = [connectAs("read-write"), connectAs("read-write", leader)];
    for (const client of [...writers, connectAs("read-only")]) {
      expect(await run(client.mayEdit())).toBe(false);
      await expect(run(client.edit([addUser(1)]))).rejects.toMatchObject(denied);
      await expect(run(client.query("$data.edit", [addUser(1)]))).rejects.toThrow(/no query/);
      expect(await run(client.page({ table: "users" }))).toEqual({ rows: [], cursor: undefined });
    }
    expect(audits).toContainEqual(
      expect.objectContaining({ operation: "edit", role: "read-write" }),
    );
    expect(await run(admin.mayEdit())).toBe(true);
  });

  it("can be checked without a write", async () => {
    const { run, admin } = await start();
    const revision = await run(admin.edit([addUser(1)]));
    const edits = [addUser(1), addUser(2, { email: "1@a" }), addUser(3, { age: null })];
    const [own, taken, invalid] = await run(
      admin.checkImport({ rows: edits, ifExists: "replace", validation: "strict" }),
    );
    const id = own?.uniqueEntries[0]?.id;
    expect(own?.uniqueEntries).toEqual([{ index: "email", id }]);
    expect(taken?.uniqueEntries).toEqual([{ index: "email", id, owner: 1 }]);
    expect(invalid?.error).toMatch(/age/);
    expect(await run(admin.describe())).toMatchObject({ revision });
  });
});

describe("an operator's reads", () => {
  it("hide the results of other callers' commands", async () => {
    const { run, admin } = await start();
    const names = (await run(admin.describe())).tables.map(({ name }) => name);
    expect(names.filter((name) => name[0] !== "$")).toEqual(["sessions", "users"]);
    for (const name of names)
      expect(JSON.stringify(await run(admin.page({ table: name })))).not.toContain("secret");
    for (const name of ["$requests", "$idempotencyKeys", "$history", "users\0"])
      await expect(run(admin.page({ table: name }))).rejects.toThrow(/has no table/);
  });

  it("end a page before it has more items than a response can hold", async () => {
    const { run, admin } = await start();
    const value = new Array(500_000).fill(0);
    for (const at of [1, 2]) await run(admin.edit([{ table: "sessions", key: ["a", at], value }]));
    const { rows, cursor } = await run(admin.page({ table: "sessions", limit: 2 }));
    expect([rows.length, typeof cursor]).toEqual([1, "string"]);
  });

  it("give the same results on a backup as on the cluster", async () => {
    const { run, admin, takeBackup } = await start();
    const value = { at: new Date(5), bytes: Uint8Array.of(1), big: 2n ** 70n };
    await run(admin.edit([{ table: "sessions", key: ["a", 1], value }]));
    await run(admin.edit(Array.from({ length: 25 }, (_, key) => addUser(key))));
    for (let key = 30; key < 38; key++)
      await run(admin.edit([addUser(key, { note: "x".repeat(400_000) })]));
    const selections: Omit<RowSelection, "table">[] = [
      { limit: 10 },
      { reverse: true },
      { gt: 3, lte: 20, limit: 9, reverse: true },
      { gt: 9, lt: 3 },
      { index: "byAge", gte: [80], limit: 10, reverse: true },
      { index: "email", prefix: ["7@a"] },
      { index: "byAge", lt: [90], limit: 10 },
    ];
    async function readAll(reader: DataReader) {
      const pages: unknown[] = [];
      for (const selection of selections)
        for (let cursor: string | undefined, isFirst = true; isFirst || cursor; isFirst = false) {
          const page = await reader.page({ table: "users", ...selection, cursor });
          pages.push(page.rows.map(({ key }) => key));
          cursor = page.cursor;
        }
      for (const bounds of [{ gt: "3" }, { lt: "3" }, { index: "byAge", gte: ["80"] }])
        await expect(reader.page({ table: "users", ...bounds })).rejects.toThrow("has a string");
      const { name, revision, tables } = await reader.describe();
      const sizes = [await reader.measure("users"), await reader.measure("users", "byAge")];
      const rows = [await reader.get("sessions", ["a", 1]), await reader.get("users", 26)];
      // A backup has no code, and so no schema.
      const users = { ...tables.at(-1), hasSchema: undefined };
      return { name, revision, users, pages, sizes, rows };
    }
    const backup = await takeBackup();
    const expected = await run(readAll(admin));
    expect(expected.pages).toHaveLength(19);
    expect(expected.sizes).toMatchObject([{ rows: 33 }, { rows: 33 }]);
    expect(expected.rows).toEqual([
      { key: ["a", 1], value, expiresAt: expect.any(Number), hasDefaultTtl: true },
      undefined,
    ]);
    await run(admin.edit([addUser(26)]));
    expect(await run(readAll(backup))).toEqual(expected);
    const { value: first } = await run(backup.rows().next());
    expect(first).toEqual({ table: "sessions", ...expected.rows[0] });
  });
});

it("scans the rows that lack an indexed field only if they are asked for by name", async () => {
  const users = table<{ note?: string }, number>().index("note", ["note"]);
  const { world, run } = await startCluster(defineStore({ name: "notes", tables: { users } }));
  const process = world.process("admin", { identity: asClient("admin") });
  const admin = connectAdmin({ addresses: [members[0]?.address as string] }, getSystem(process));
  await run(admin.edit([addUser(1), addUser(2, { note: "a" })]));
  const scan = async (bounds: object) =>
    (await run(admin.page({ table: "users", index: "note", ...bounds }))).rows.map(
      ({ key }) => key,
    );
  expect(await scan({ prefix: [null] })).toEqual([]);
  expect(await scan({ lte: ["a"] })).toEqual([2]);
  for (const value of [missing, { $missing: true }])
    expect(await scan({ prefix: [value] })).toEqual([1]);
});
