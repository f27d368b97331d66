import { asClient, getSystem, members } from "@octopii/test-helpers/simulated-cluster";
import { startCluster } from "@octopii/test-helpers/simulated-store-cluster";
import { describe, expect, it } from "vitest";
import { z } from "zod";
import { connectAdmin, type ImportBatch, type ImportRow } from "../../src/admin.ts";
import { defineStore, type Key, table } from "../../src/index.ts";

const shop = defineStore({
  name: "shop",
  version: 2,
  migrations: { 2: { from: {}, rows: {} } },
  tables: {
    users: table(z.object({ name: z.string().trim(), age: z.coerce.number().default(0) })),
    carts: table<unknown, Key>(),
    sessions: table<object>({ ttlMs: 60_000 }),
  },
  commands: {
    touch({ db, now }, key: string) {
      db.sessions.update(key, {});
      return Number(db.sessions.getExpiry(key)) - now;
    },
    issue({ db, revision, getRecoveryRevision }) {
      db.carts.set("last", revision);
      return { id: revision, offset: getRecoveryRevision() };
    },
  },
  queries: { getUser: ({ db }, key: string) => db.users.get(key) },
});

const source = { version: 2, revision: 0 };
const cart = (key: Key, value: unknown = 1, expiresAt?: number) => ({
  table: "carts",
  key,
  value,
  expiresAt,
});
const user = (value: object) => ({ table: "users", key: "ada", value });
const toBatch = (rows: ImportRow[], rules?: Partial<ImportBatch>): ImportBatch => ({
  rows,
  ifExists: "fail",
  validation: "strict",
  ...rules,
});

async function start() {
  const { world, run, follower } = await startCluster(shop);
  const connectAs = (role: string) =>
    connectAdmin(
      { addresses: members.map(({ address }) => address) },
      getSystem(world.process(role, { identity: asClient(role) })),
    );
  const admin = connectAs("admin");
  return {
    run,
    admin,
    connectAs,
    touch: (key: string) => run(follower().commands.touch(key)),
    issue: () => run(follower().commands.issue()),
    read: async (table: string, key: Key) => (await run(admin.get(table, key)))?.value,
    // An operator reads the stored row, which gets its defaults only from a later backfill.
    readUser: () => run(follower().queries.getUser("ada")),
    write: (...batch: Parameters<typeof toBatch>) => run(admin.importRows(toBatch(...batch))),
    check: async (...batch: Parameters<typeof toBatch>) =>
      (await run(admin.checkImport(toBatch(...batch)))).map((one) => one.code ?? one.outcome),
  };
}

describe("an import", () => {
  it.each([undefined, 30_000, Infinity])("keeps how update treats a TTL of %d", async (ttlMs) => {
    const { run, admin, write, touch } = await start();
    await run(admin.edit([{ table: "sessions", key: "a", value: {}, ttlMs }]));
    const original = await run(admin.get("sessions", "a"));
    const { changes } = await run(admin.changePage("sessions", { revision: 0 }));
    expect(changes).toEqual([{ ...original, revision: 1 }]);
    const row = { table: "sessions", value: {}, expiresAt: Infinity, ...original };
    await write([{ ...row, key: "imported" }]);
    await run(admin.edit([{ ...row, key: "edited" }]));
    for (const key of ["imported", "edited"]) {
      expect(await run(admin.get("sessions", key))).toEqual({ ...original, key });
      const leftMs = await touch(key);
      if (ttlMs === 30_000) expect(leftMs).toBeLessThan(ttlMs);
      else expect(leftMs).toBe(ttlMs ?? 60_000);
    }
  });

  it("replaces a row only when asked, and deletes none", async () => {
    const { write, check, read } = await start();
    await write([cart("same"), cart("other"), cart("renewed"), cart("permanent")]);
    const rows = [cart("new"), cart("same"), cart("other", 2), cart("renewed", 2, 1)];
    expect(await check([...rows, cart("permanent", 1, 4e12)])).toEqual([
      "added",
      "unchanged",
      "ROW_EXISTS",
      "expired",
      "ROW_EXISTS",
    ]);
    await expect(write(rows)).rejects.toMatchObject({ code: "ROW_EXISTS", data: { key: "other" } });
    expect(await read("carts", "new")).toBeUndefined();
    const kept = await write(rows, { ifExists: "skip" });
    expect(kept.counts).toEqual({ added: 1, replaced: 0, unchanged: 1, existing: 1, expired: 1 });
    expect(await read("carts", "other")).toBe(1);
    expect((await write(rows, { ifExists: "replace" })).counts.replaced).toBe(1);
    expect([await read("carts", "other"), await read("carts", "renewed")]).toEqual([2, 1]);
  });

  it("lets a schema change a value only when asked", async () => {
    const { write, check, readUser } = await start();
    const changed = [{ name: " a", age: 1 }, { name: "a", age: "1" }, { name: "a" }].map(user);
    expect(await check(changed)).toEqual(Array(3).fill("VALUE_CHANGED"));
    await expect(write(changed.slice(1))).rejects.toThrow("would change age from '1' to 1");
    const stale = user({ name: "a", fax: "1" });
    for (const validation of ["strict", "coerce"] as const)
      expect(await check([stale], { validation })).toEqual(["VALUE_REJECTED"]);
    await write([stale], { validation: "lenient" });
    expect(await readUser()).toEqual({ name: "a", fax: "1", age: 0 });
    await write([stale], { validation: "lenient", ifExists: "fail" });
    await write([user({ name: " b" })], { validation: "coerce", ifExists: "replace" });
    expect(await readUser()).toEqual({ name: "b", age: 0 });
  });

  it("stores invalid values and removed tables only without validation", async () => {
    const { write, check, read, readUser } = await start();
    const rows = [user({ name: 1 }), { table: "removed", key: 1, value: 1 }];
    const rules = { validation: "none", ifExists: "replace" } as const;
    expect(await check(rows, { validation: "lenient" })).toEqual(["VALUE_REJECTED", undefined]);
    await write(rows, rules);
    expect([await readUser(), await read("removed", 1)]).toEqual([{ name: 1, age: 0 }, 1]);
    await expect(write([{ table: "$settings", key: "a", value: 1 }], rules)).rejects.toThrow(
      "system table",
    );
  });

  it("rejects a key whose digits have another type than those in the table", async () => {
    const { write, check } = await start();
    await write([cart("1042"), cart(["a", 1])]);
    const mistyped = [cart(1042), cart(7), cart(["a", "1"]), cart(["a", "2"])];
    expect(await check(mistyped)).toEqual(Array(4).fill("KEY_TYPE"));
    expect(await check(mistyped, { source })).toEqual(Array(4).fill("added"));
    expect(await check([cart("7"), cart(["a", 2]), cart("x")])).toEqual(Array(3).fill("added"));
  });

  it.for<[stored: Key[], key: Key]>([
    [[["acme", 1]], ["globex", "1"]],
    [[["acme", 1]], '["acme",2]'],
    [["ada"], ["acme", 1]],
    [[1, "settings"], "2"],
    [[0.5], "1.5"],
  ])("rejects a key of another type than %j: %j", async ([stored, key]) => {
    const { write, check } = await start();
    await write(stored.map((one) => cart(one)));
    expect(await check([cart(key)])).toEqual(["KEY_TYPE"]);
  });

  it("checks each row independently of the earlier ones, and writes none", async () => {
    const { run, admin, write, check } = await start();
    await write([cart(["a", 1]), cart(["m", "x"]), cart(["t", "x"])]);
    const records = Array.from({ length: 9 }, (_, id) => user({ name: "a", age: id }));
    const keys = [
      ["b", 2],
      ["n", 2],
      ["n", "y"],
      ["b", 3],
      ["u", 3],
    ];
    const rows = [...records, ...keys.map((key) => cart(key)), user({ name: 1 }), ...records];
    const before = await run(admin.describe());
    const together = await check(rows);
    const alone = [];
    for (const row of rows) alone.push(...(await check([row])));
    expect(together).toEqual(alone);
    expect(new Set(alone)).toEqual(new Set(["added", "KEY_TYPE", "VALUE_REJECTED"]));
    expect(await run(admin.describe())).toEqual(before);
  });

  it("refuses rows of another version, and callers without the admin role", async () => {
    const { run, write, check, connectAs } = await start();
    const from = (version: number) => ({ source: { ...source, version } });
    await expect(write([cart("a")], from(1))).rejects.toThrow("empty store of version 1");
    await expect(check([cart("a")], from(3))).rejects.toThrow("Deploy version 3 first");
    await expect(
      run(connectAs("read-write").importRows(toBatch([cart("a")]))),
    ).rejects.toMatchObject({ code: "OCTOPII_PERMISSION_DENIED" });
  });

  it("skips the offsets of another cluster once, even if that had fewer writes", async () => {
    const { run, admin, write, issue } = await start();
    const { id } = await issue();
    const { clusterId } = await run(admin.describe());
    await write([], { source: { ...source, revision: id, clusterId } });
    expect(await issue()).toEqual({ id: id + 1, offset: 0 });
    const foreign = { source: { ...source, revision: 1, clusterId: clusterId + 1 } };
    await write([], foreign);
    const next = await issue();
    expect(next.offset).toBeGreaterThan(2 ** 32);
    await write([], foreign);
    expect(await issue()).toEqual({ ...next, id: next.id + 1 });
  });

  it("skips the revisions and offsets that its source has issued", async () => {
    const { run, admin, write, issue } = await start();
    const { id } = await issue();
    await write([], { source: { ...source, revision: id } });
    expect(await issue()).toEqual({ id: id + 1, offset: 0 });
    const revision = 7e15;
    // Both calls travel in one batch, in which the skip must not renumber the edit.
    const calls = [
      admin.edit([cart("a")]),
      admin.importRows(toBatch([], { source: { ...source, revision } })),
    ];
    const watch = admin.watch("carts", { afterRevision: id + 1 });
    expect((await run(Promise.all(calls)))[0]).toBe(id + 2);
    await expect(run(watch.next())).rejects.toThrow("restore of a backup or an export");
    const next = await issue();
    expect(Math.min(next.id, next.offset)).toBeGreaterThan(revision);
  });
});
