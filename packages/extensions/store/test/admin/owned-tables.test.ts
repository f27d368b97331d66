import { asClient, getSystem, members } from "@octopii/test-helpers/simulated-cluster";
import { startCluster } from "@octopii/test-helpers/simulated-store-cluster";
import { expect, it } from "vitest";
import { connectAdmin, openBackup } from "../../src/admin.ts";
import { defineModule, defineStore, table } from "../../src/index.ts";
import { getOperatorTables } from "../../src/node/admin/operator-tables.ts";
import { createManifest } from "../../src/schema/manifest.ts";

const ledger = defineModule({
  tables: { balances: table<number>() },
  commands: { open: ({ db }, name: string) => db.balances.set(name, 0) },
});
const notes = defineModule({ include: [ledger], tables: { notes: table() }, sharesTables: true });
const base = defineStore({ name: "base", tables: { users: table() } });
const bank = defineStore({ name: "bank", version: 3, include: [notes, base] });

it("rejects edits of a module's tables, and marks them in a backup too", async () => {
  const { world, run, follower } = await startCluster(bank);
  const process = world.process("admin", { identity: asClient("admin") });
  const admin = connectAdmin({ addresses: [members[0]?.address as string] }, getSystem(process));
  await run(follower().commands.open("ada"));
  const remedy = /balances is a table of a module.*octopii restore/;
  for (const value of [5, undefined]) {
    const edits = [{ table: "balances", key: "ada", value }];
    await expect(run(admin.edit(edits))).rejects.toThrow(remedy);
  }
  const rows = [{ table: "balances", key: "ada", value: 5 }];
  const [check] = await run(admin.checkImport({ rows, ifExists: "replace", validation: "strict" }));
  expect(check?.error).toMatch(remedy);
  for (const validation of ["strict", "none"] as const) {
    const imported = admin.importRows({ rows, ifExists: "replace", validation });
    await expect(run(imported)).rejects.toThrow(remedy);
  }
  await run(admin.edit(["notes", "users"].map((name) => ({ table: name, key: "a", value: 1 }))));

  await run(follower().backup("/a.backup"));
  const { fileSystem, scheduler } = world.process(`n${follower().cluster.id}`);
  for (const reader of [admin, await run(openBackup("/a.backup", { fileSystem, scheduler }))]) {
    const { version, tables } = await run(reader.describe());
    expect(version).toBe(3);
    expect(tables.filter(({ isSystem }) => !isSystem)).toMatchObject([
      { name: "balances", isReadOnly: true, isEmpty: false },
      { name: "notes", isReadOnly: false },
      { name: "users", isReadOnly: false },
    ]);
  }
});

it("protects the tables of a module that only another member includes", () => {
  const tables = getOperatorTables([bank, base].map(createManifest), base.tables);
  expect(Object.keys(tables).filter((name) => tables[name]?.isOwned)).toEqual(["balances"]);
});

it("rejects a sharesTables that is not a boolean", () => {
  expect(() => defineModule({ sharesTables: "no" } as never)).toThrow("must be a boolean");
});
