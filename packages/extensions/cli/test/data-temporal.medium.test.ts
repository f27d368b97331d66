import { join } from "node:path";
import type { RowQuery } from "@octopii/dashboard";
import { type AdminClient, connectAdmin } from "@octopii/store/admin";
import {
  otherTemporalValues,
  spellOut,
  temporalValues,
} from "@octopii/test-helpers/temporal-values";
import { afterAll, beforeAll, expect, it } from "vitest";
import { createWrites } from "../src/dashboard/data-api.ts";
import { readRows } from "../src/dashboard/read-rows.ts";
import { showValue, toJson } from "../src/data/json.ts";
import { splitState } from "../src/data/split-state.ts";
import { type RunningApplication, startApplication } from "./support/application.ts";
import { temporaryDirectory } from "./support/directories.ts";
import { octopii } from "./support/in-process.ts";

const directory = temporaryDirectory();
let app: RunningApplication;
let client: AdminClient;

beforeAll(async () => {
  app = await startApplication(join(directory, "node"));
  client = connectAdmin({ addresses: [`${app.admin[1]}`], certificates: `${app.admin[3]}` });
});
afterAll(async () => {
  await client.close();
  await app.node.close();
});

const run = (...args: string[]) => octopii("data", ...args, ...app.admin);
async function data(...args: string[]): Promise<string> {
  const { code, stdout, stderr } = await run(...args);
  expect(code, stderr).toBe(0);
  return stdout;
}
const write = (...values: unknown[]) =>
  client.edit(values.map((value, at) => ({ table: "things", key: `k${at}`, value })));
const read = async () =>
  spellOut((await client.page({ table: "things" })).rows.map(({ value }) => value));
const rows = [temporalValues, otherTemporalValues];

it("imports an export in JSON, and notices a row that differs only in such a value", async () => {
  const file = join(directory, "rows.jsonl");
  const values = [{ ...temporalValues, halves: Float16Array.of(1.5) }, otherTemporalValues];
  await write(...values);
  await data("export", file, "things");
  await write(undefined, temporalValues);
  expect((await run("import", file)).code).not.toBe(0);
  await data("import", file, "--replace");
  expect(await read()).toEqual(spellOut(values));
});

it("exports the same rows without the admin role", async () => {
  await write(...rows);
  const exportRows = async (role: readonly string[]) => {
    const { code, stdout, stderr } = await octopii("data", "export", "-", "things", ...role);
    expect(code, stderr).toBe(0);
    return stdout.split("\n").slice(1);
  };
  expect(await exportRows(app.reader)).toEqual(await exportRows(app.admin));
});

it("imports an export in CSV, once the types are stated", async () => {
  const file = join(directory, "rows.csv");
  await write(...rows);
  await data("export", file, "things");
  await write(undefined, temporalValues);
  const command = [
    "import",
    file,
    "--table",
    "things",
    "--key",
    "key",
    "--omit",
    "key",
    "--replace",
  ];
  const types = Object.keys(temporalValues)
    .map((name) => `${name}=${name}`)
    .join();
  expect((await run(...command)).stderr).toContain(`--types ${types} `);
  await data(...command, "--types", types);
  expect(await read()).toEqual(spellOut(rows));
});

it.for(Object.entries(temporalValues))("shows and reverts a change of a %s", async ([type, at]) => {
  const other = { at: Reflect.get(otherTemporalValues, type) };
  const before = await write({ at }, { at });
  const mistake = await write(other, other);
  expect(await data("diff", "things", "--at-revision", `${before}`)).toContain(
    `changed k0 ${showValue({ at })} -> ${showValue(other)}`,
  );
  const later = { at: temporalValues.Instant.add({ hours: 1 }) };
  await client.edit([{ table: "things", key: "k1", value: later }]);
  const { stdout } = await run("revert", "things", "--from", `${mistake}`, "--to", `${mistake}`);
  expect(stdout).toMatch(/conflict k1/);
  expect(spellOut((await client.get("things", "k0"))?.value)).toEqual(spellOut({ at }));
  const stale = { table: "things", key: "k0", value: 1, expected: { value: other } };
  await expect(client.edit([stale])).rejects.toMatchObject({ code: "CONDITION_FAILED" });
});

it("finds and edits such a value in the dashboard, and notices a concurrent change", async () => {
  const toUser = (hours: number) => ({ email: "a", joined: temporalValues.Instant.add({ hours }) });
  await client.edit([{ table: "users", key: "ada", value: toUser(0) }]);
  const terms = [temporalValues.Instant.toString()];
  const query: RowQuery = {
    table: "users",
    index: "byJoined",
    terms,
    operator: "equal",
    reverse: false,
  };
  const { rows } = await readRows(client, query, new AbortController().signal);
  expect(rows).toMatchObject([
    { key: "ada", value: { joined: { "$Temporal.Instant": terms[0] } } },
  ]);
  const previous = { value: toJson(toUser(0)) };
  const save = (hours: number) =>
    createWrites(client).edit({
      table: "users",
      key: "ada",
      text: showValue(toUser(hours)),
      previous,
    });
  await save(1);
  await expect(save(2)).rejects.toThrow("the row has changed since you opened it");
  expect(spellOut((await client.get("users", "ada"))?.value)).toEqual(spellOut(toUser(1)));
});

it("exports such a value of a typed state as one line", () => {
  const lines = [...splitState({ at: temporalValues.PlainDate }, new Map())];
  expect(showValue(lines)).toContain('{"$Temporal.PlainDate":"2031-05-17"}');
});
