import { cpSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { createTestDirectory } from "@octopii/test-helpers/temporary-directory";
import { expect, it } from "vitest";
import { z } from "zod";
import { defineStore, type Migration, startNode, table } from "../../../src/index.ts";
import { convert, inSteps } from "../users.ts";
import { addRoles, handlers, newestUser, toCents } from "./chain.ts";

const fixtures = join(import.meta.dirname, "fixtures");
/** What the chain has stored on 0.1.0. */
const expected: unknown = JSON.parse(readFileSync(join(fixtures, "rows.json"), "utf8"));

// The upgrade step: the schemas of version control, with each default that a function reads.
const rest = { isActive: z.boolean().default(true), bonus: z.number().optional() };
const v1 = table(z.object({ ...rest, dollars: z.number(), plan: z.string().optional() }));
const v2 = table(z.object({ ...rest, cents: z.number(), plan: z.string().default("free") }));
const second = inSteps({ users: v1 }, toCents);

async function readAfter(directory: string, migration: Migration): Promise<unknown> {
  const migrations = { 2: migration, 3: inSteps({ users: v2 }, addRoles) };
  const tables = { users: table(newestUser) };
  const definition = defineStore({ name: "app", version: 3, ...handlers, tables, migrations });
  await using node = await startNode(definition, { directory, revealErrors: true });
  return await node.queries.all().catch((error: Error) => error.message);
}

function copyHalfMigrated(): string {
  const directory = createTestDirectory();
  cpSync(join(fixtures, "half-migrated"), directory, { recursive: true });
  return directory;
}

it("gives a chain of 0.1.0 the same rows after the upgrade step", async () => {
  const directory = createTestDirectory();
  const first = defineStore({ name: "app", ...handlers, tables: { users: table() } });
  {
    await using node = await startNode(first, { directory });
    await node.commands.seed();
  }
  expect(await readAfter(directory, second)).toEqual(expected);
});

it("continues a migration that 0.1.0 left half done, but only as a step", async () => {
  const directory = copyHalfMigrated();
  const rows = convert(v1, ({ dollars, ...row }) => ({ ...row, cents: 100 * dollars }));
  expect(await readAfter(directory, rows)).toContain("Pass that function as step");
  expect(await readAfter(directory, second)).toEqual(expected);
});

it("refuses that migration a lookup that could miss a default", async () => {
  const users = v1.index("active", ["isActive"]);
  const lookup = inSteps({ users }, ({ db }) => void db.users.by.active.count());
  expect(await readAfter(copyHalfMigrated(), lookup)).toContain("Finish it on that release");
});
