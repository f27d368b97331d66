import { mkdirSync, readdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { PassThrough } from "node:stream";
import { type AdminClient, connectAdmin } from "@octopii/store/admin";
import { afterAll, afterEach, beforeAll, expect, it, vi } from "vitest";
import { importRows } from "../src/data/import.ts";
import { application, type RunningApplication, startApplication } from "./support/application.ts";
import { temporaryDirectory } from "./support/directories.ts";
import { octopii, octopiiWithInput } from "./support/in-process.ts";

const directory = temporaryDirectory();
const file = join(directory, "rows");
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
afterEach(() => void vi.unstubAllEnvs());

function run(lines: readonly unknown[], ...args: string[]) {
  const texts = lines.map((one) => (typeof one === "string" ? one : JSON.stringify(one)));
  writeFileSync(file, texts.join("\n"));
  return octopii("data", "import", file, ...args, ...app.admin);
}

const read = async (table: string, key: string | number) => (await client.get(table, key))?.value;
const failure = (text: string) => ({ code: 2, stderr: expect.stringContaining(text) });
const thing = (key: string | number, value: unknown) => ({ table: "things", key, value });
const header = (change?: object) => ({
  $export: { format: 1, store: "app", version: application.version, revision: 0, ...change },
});
const end = { $export: "end" };

it("counts the rows that it adds, replaces and skips, also in a dry run", async () => {
  await client.edit([thing("same", 1), thing("other", 1), thing("renewed", 1)]);
  const expired = { ...thing("renewed", 2), expiresAt: 1 };
  const lines = [header(), thing("new", 2), thing("same", 1), thing("other", 2), expired, end];
  expect(await run(lines)).toMatchObject(failure("1 bad line. Pass --replace"));
  expect((await run(lines, "--replace", "--dry-run")).stdout).toBe(
    "Would add 1 row, replace 1 and skip 2 (1 unchanged, 1 expired).\n",
  );
  expect((await run(lines, "--if-absent")).stdout).toBe(
    "Added 1 row, replaced 0 and skipped 3 (1 unchanged, 1 existing, 1 expired).\n",
  );
  const replaced = JSON.parse((await run(lines, "--replace", "--json")).stdout);
  expect(replaced).toMatchObject({ added: 0, replaced: 1, skipped: 3, bad: 0 });
  expect([await read("things", "other"), await read("things", "renewed")]).toEqual([2, 1]);
});

it("writes nothing of a plain file that conflicts with a stored row", async () => {
  await client.edit([thing("kept", 1)]);
  const lines = [thing("missing", 2), thing("kept", 2)];
  expect(await run(lines)).toMatchObject(failure("Pass --replace"));
  expect(await read("things", "missing")).toBeUndefined();
  expect((await run(lines, "--if-absent")).stdout).toMatch(/^Added 1 row.*1 existing/);
  expect(await read("things", "kept")).toBe(1);
});

it("names every bad line", async () => {
  await client.edit([thing("1043", 1)]);
  const system = { table: "$settings", key: "a", value: 1 };
  const lines = ["{}", thing("good", 1), thing(1043, 2), "{", system, header()];
  const { stdout, stderr } = await run(lines);
  expect(stderr.match(/(?<=line )\d(?=:)/g)).toEqual(["1", "3", "4", "5", "6"]);
  expect(stderr).toContain('The key 1043 has another type than "1043"');
  expect(stdout).toMatch(/^Would add 1 row/);
  expect(await read("things", "good")).toBeUndefined();
  expect((await run([thing(1043, 2)], "--any-key-type")).stdout).toMatch(/^Added 1 row/);
});

it("prints an error that applies to every line once", async () => {
  const rows = Array.from({ length: 501 }, (_, at) => ({ id: `row${at}` }));
  const { stderr } = await run(rows, "--table", "things", "--key", "id", "--types", "id=number");
  expect(stderr.match(/line \d+:/g)).toEqual(["line 1:"]);
  expect(stderr).toContain("has 501 bad lines. The first 501 are all bad");
});

it("writes nothing of an export that is cut anywhere", async () => {
  const lines = [header(), thing("cut", 1), thing("cut2", 1), end];
  const text = lines.map((one) => JSON.stringify(one)).join("\n");
  const ends = Array.from(text.matchAll(/\n/g), ({ index }) => index);
  for (const length of [0, 5, 30, ...ends.flatMap((at) => [at - 1, at + 1]), text.length - 1])
    expect(await run([text.slice(0, length)])).toMatchObject({ code: 2 });
  expect(await run(lines.slice(0, -1))).toMatchObject(failure("is a truncated export"));
  expect(await read("things", "cut")).toBeUndefined();
  expect(await run([text])).toMatchObject({ code: 0 });
});

it("converts tags outside an export only on request", async () => {
  const record = { id: "tagged", a: { $set: [1, 1] } };
  const flags = ["--table", "things", "--key", "id", "--replace"];
  await run([record], ...flags);
  expect(await read("things", "tagged")).toEqual(record);
  await run([record], ...flags, "--tags");
  expect(await read("things", "tagged")).toEqual({ ...record, a: new Set([1]) });
  const row = thing("scanned", record.a);
  expect(await run([row])).toMatchObject(failure("Pass --tags"));
  await run([row], "--tags");
  expect(await read("things", "scanned")).toEqual(new Set([1]));
});

it("does not count on a skipped line to free a unique entry", async () => {
  const user = (key: string, email: string) => ({ table: "users", key, value: { email } });
  await client.edit([user("old", "a")]);
  const result = await run([user("old", "b"), user("new", "a")], "--if-absent");
  expect(result).toMatchObject(failure("line 2: The stored row old"));
});

it("keeps a row that appears after the validation", async () => {
  const racing: AdminClient["importRows"] = (batch) =>
    client.edit([thing("raced", 1)]).then(() => client.importRows(batch));
  const io = { stdout: new PassThrough(), stderr: new PassThrough() };
  const call = { client: { ...client, importRows: racing }, config: { cluster: "lone" }, io };
  writeFileSync(
    file,
    [header(), thing("raced", 2), end].map((one) => JSON.stringify(one)).join("\n"),
  );
  await expect(importRows(call as never, file, {})).rejects.toThrow(/'raced'.*Pass --replace/);
  expect(await read("things", "raced")).toBe(1);
});

it.for([
  [{ store: "blog" }, "export of the store blog"],
  [{ version: 9 }, "Deploy version 9 first"],
  [{ format: 3 }, "has format 3"],
  [{ revision: "1" }, "The header needs"],
] as const)("refuses an export with the header %j", async ([change, message]) => {
  expect(await run([header(change), thing("refused", 1)])).toMatchObject(failure(message));
});

it("stores an exported value that the schema rejects only when asked", async () => {
  const lines = [header(), { table: "users", key: "stale", value: {} }, end];
  expect(await run(lines)).toMatchObject(failure("Pass --skip-schema"));
  expect(await run(lines.slice(1), "--skip-schema")).toMatchObject(failure("has no header"));
  expect(await run(lines, "--skip-schema")).toMatchObject({ code: 0 });
});

it("skips past the revision of an export, but not in a dry run", async () => {
  const lines = [header({ revision: 1e6 }), end];
  expect((await run(lines, "--dry-run")).stderr).toContain("would skip ahead");
  expect((await client.describe()).revision).toBeLessThan(1e6);
  await run(lines);
  expect((await client.describe()).revision).toBeGreaterThan(1e6);
});

it.each([
  ["--omit", "pasword"],
  ["--types", "pasword=date"],
])("imports nothing if %s names a field that no row has", async (option, value) => {
  const rows = [{ id: "first" }, { id: "second", password: "secret" }];
  const result = await run(rows, "--table", "things", "--key", "id", option, value);
  expect(result.code).not.toBe(0);
  expect(result.stderr + result.stdout).toContain('No row has the field "pasword"');
  expect(await read("things", "first")).toBeUndefined();
});

it("takes the spelling of fields from the stored rows, and asks for their types", async () => {
  await client.edit([thing("typed", { isAdmin: true, since: new Date(0) })]);
  const flags = ["--table", "things", "--key", "id"];
  const csv = ["Id;ISADMIN", "csv;0"];
  expect(await run(csv, ...flags)).toMatchObject(failure("--types isAdmin=boolean if"));
  await run(csv, ...flags, "--types", "isAdmin=boolean");
  expect(await read("things", "csv")).toEqual({ id: "csv", isAdmin: false });
  const json = [{ id: "json", since: "2030-01-31", zip: "10115" }];
  expect(await run(json, ...flags)).toMatchObject(failure("--types since=date if"));
});

it.each(["", "id,a", "[]"])("warns that the records %j have no rows", async (text) => {
  expect(await run([text], "--table", "things", "--key", "id")).toMatchObject({
    code: 0,
    stderr: expect.stringContaining("has no rows"),
  });
});

it("leaves the types of a CSV file to the table's schema", async () => {
  await run(["id,email", "digits,12"], "--table", "users", "--key", "id");
  expect(await read("users", "digits")).toEqual({ id: "digits", email: "12" });
});

it("imports CSV from a pipe, and removes its copy", async () => {
  const temporary = join(directory, "tmp");
  mkdirSync(temporary);
  vi.stubEnv("TMPDIR", temporary);
  const options = `--table things --key a,b --types b=number --omit a,b --any-key-type`.split(" ");
  const args = ["data", "import", "-", ...options, "--checkpoint", `${file}.progress`];
  const stdin = new PassThrough().end("a,b,c\nx,1,007\n");
  expect(await octopiiWithInput(stdin, ...args, ...app.admin)).toMatchObject({ code: 0 });
  expect((await client.get("things", ["x", 1]))?.value).toEqual({ c: "007" });
  expect(readdirSync(temporary)).toEqual([]);
  expect(await run(["a,b", "x,1"])).toMatchObject(failure("pass --table and --key"));
});
