// Recorded the fixtures beside this file, which must not change. Its argument is the entry point of
// @octopii/store 0.1.0.

import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { Step } from "../users.ts";
import { addRoles, handlers, newestUser, toCents } from "./chain.ts";

const { defineStore, startNode, table } = await import(process.argv[2] as string);

/** Runs version 1 and then version 3. Returns the rows, or the error. */
async function upgrade(directory: string, second: Step): Promise<unknown> {
  const start = (changes: object) =>
    startNode(defineStore({ name: "app", ...handlers, ...changes }), { directory });
  {
    await using first = await start({ tables: { users: table() } });
    await first.commands.seed();
  }
  const migrations = { 2: second, 3: addRoles };
  await using last = await start({ version: 3, tables: { users: table(newestUser) }, migrations });
  return await last.queries.all().catch((error: unknown) => error);
}

const temporary = mkdtempSync(join(tmpdir(), "octopii-record-"));
const rows = await upgrade(temporary, toCents);
rmSync(temporary, { recursive: true });
writeFileSync(join(import.meta.dirname, "fixtures/rows.json"), JSON.stringify(rows), {
  flag: "wx",
});

await upgrade(join(import.meta.dirname, "fixtures/half-migrated"), (context, cursor) => {
  if (cursor === 3) throw new Error("This step fails.");
  return toCents(context, cursor);
});
// A node writes this file at each start, with its address and a secret.
rmSync(join(import.meta.dirname, "fixtures/half-migrated/owner.json"));
