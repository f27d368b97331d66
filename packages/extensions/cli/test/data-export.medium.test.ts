import { readFileSync } from "node:fs";
import { join } from "node:path";
import { PassThrough } from "node:stream";
import { readCertificateDirectory } from "@octopii/certificates";
import { coordination, topic } from "@octopii/coordination";
import { type AdminClient, connectAdmin } from "@octopii/store/admin";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { exportCluster } from "../src/data/export.ts";
import { formatLine } from "../src/data/export-header.ts";
import { type RunningApplication, startApplication } from "./support/application.ts";
import { temporaryDirectory } from "./support/directories.ts";
import { octopii } from "./support/in-process.ts";

const directory = temporaryDirectory();
let app: RunningApplication;
let client: AdminClient;

beforeAll(async () => {
  app = await startApplication(join(directory, "node"), [coordination(), topic("events")]);
  client = connectAdmin({ addresses: [`${app.admin[1]}`], certificates: `${app.admin[3]}` });
  await client.command("kvPut", { key: "color", value: "green" });
  await client.command("leaseGrant", 3_600_000);
  await client.edit([{ table: "sessions", key: "1042", value: "a" }]);
});
afterAll(async () => {
  await client.close();
  await app.node.close();
});

const data = (...args: string[]) => octopii("data", ...args, ...app.admin);
const failure = (code: number, text: string) => ({ code, stderr: expect.stringContaining(text) });
const parseLines = (text: string) =>
  text
    .trimEnd()
    .split("\n")
    .map((line) => JSON.parse(line));

describe("the tables of modules", () => {
  it.for(["kv", "topic.events", "topic.events.state"])("rejects an edit of %s", async (table) => {
    expect(await data("set", table, "color", '"red"')).toMatchObject(failure(2, "of a module"));
  });

  it("names them in the list of tables", async () => {
    const { stdout } = await data();
    expect(stdout).toMatch(/^Read-only tables of modules: kv, topic.events,/m);
    expect(stdout).toMatch(/^System tables with rows: .*leases/m);
  });

  it("names them, the store, its version and the revision in an export", async () => {
    const backup = join(directory, "backup");
    await app.node.backup(backup);
    for (const source of [app.admin, app.reader, ["--backup", backup]]) {
      const { stdout, stderr } = await octopii("data", "export", "-", ...source);
      const [{ $export: header }, ...rows] = parseLines(stdout);
      expect(header).toMatchObject({ format: 2, store: "app", version: 1 });
      expect(header.clusterId).toBe((await client.describe()).clusterId);
      expect(header.tables).toContain("sessions");
      expect(header.omitted).toContainEqual({ table: "kv", reason: "belongs to a module" });
      expect(header.omitted).not.toContainEqual(expect.objectContaining({ table: "topic.events" }));
      expect(rows).toMatchObject([{ table: "sessions", key: "1042" }, { $export: "end" }]);
      expect(stderr).toMatch(/leaves out .*\$timers.*kv, .*leases/);
      expect(stderr).toContain(`of revision ${header.revision} `);
      expect(stderr).not.toContain("replicated files");
    }
  });
});

it("adds a key of another type only on request", async () => {
  const set = (key: string, ...flags: string[]) => data("set", "things", key, "1", ...flags);
  expect(await set('"1042"')).toMatchObject({ code: 0 });
  for (const key of ["1042", "7", '["a",1]'])
    expect(await set(key)).toMatchObject(failure(2, 'another type than "1042"'));
  expect(await set("7", "--any-key-type")).toMatchObject({ code: 0 });
  expect(await set("8")).toMatchObject({ code: 0 });
  expect(await set("1042")).toMatchObject(failure(2, 'another type than "1042"'));
  expect(await set('"7"')).toMatchObject(failure(2, "another type than 7"));
  expect(await client.measure("things")).toMatchObject({ rows: 3 });
});

describe("an export without the admin role", () => {
  it("has the rows of one revision although the tables change after every read", async () => {
    const tables = ["counts", "unused"];
    const fill = (from: number, value: unknown) =>
      Array.from({ length: 700 }, (_, at) => ({ table: "counts", key: from + at, value }));
    for (const from of [0, 700]) await client.edit(fill(from, 0));
    const states = new Map<number, string[]>();
    async function write(): Promise<void> {
      const step = states.size + 1;
      const revision = await client.edit([
        // The first write needs several pages of changes.
        ...(step === 1 ? fill(600, "x".repeat(1_000)) : []),
        {
          table: "counts",
          key: 0,
          value: [step, new Date(step), Uint8Array.of(step)],
          expiresAt: 4e12 + step,
        },
        { table: "counts", key: step },
        { table: "counts", key: 1_400 - step },
        { table: "counts", key: -step, value: step },
        { table: "unused", key: "total", value: step },
      ]);
      const lines: string[] = [];
      for (const table of tables)
        for (let cursor: string | undefined, isFirst = true; isFirst || cursor; isFirst = false) {
          const page = await client.page({ table, cursor, limit: 1_000 });
          lines.push(...page.rows.map((row) => formatLine(table, row)));
          cursor = page.cursor;
        }
      states.set(revision, lines.sort());
    }
    const busy: AdminClient = {
      ...client,
      page: (selection) => client.page(selection).then((page) => write().then(() => page)),
      changePage: (table, after) => write().then(() => client.changePage(table, after)),
    };
    const credentials = await readCertificateDirectory(`${app.reader[3]}`);
    const config = { cluster: "lone", addresses: [app.reader[1]], credentials };
    const io = { stdout: new PassThrough(), stderr: new PassThrough() };
    const file = join(directory, "busy.jsonl");
    const request = { file, tables, format: "jsonl", io } as never;
    await exportCluster(request, await client.describe(), { client: busy, config, io } as never);
    const [first, ...lines] = readFileSync(file, "utf8").trimEnd().split("\n");
    expect(lines.pop()).toBe('{"$export":"end"}');
    expect(lines.sort()).toEqual(states.get(JSON.parse(`${first}`).$export.revision));
  });

  it("only warns if it cannot create the client that counts the files", async () => {
    const credentials = await readCertificateDirectory(`${app.reader[3]}`);
    const config = { cluster: "lone", addresses: [], credentials };
    const io = { stdout: new PassThrough(), stderr: new PassThrough() };
    const file = join(directory, "uncounted.jsonl");
    const request = { file, tables: ["sessions"], format: "jsonl", io } as never;
    const reader = connectAdmin({
      addresses: [`${app.reader[1]}`],
      certificates: `${app.reader[3]}`,
    });
    const call = { client: reader, config, io } as never;
    await exportCluster(request, await reader.describe(), call).finally(() => reader.close());
    expect(readFileSync(file, "utf8")).toContain('{"$export":"end"}');
    expect(String(io.stderr.read())).toContain("Cannot count them");
  });

  it("rejects a table that has no revisions", async () => {
    const exported = await octopii("data", "export", "-", "$timers", ...app.reader);
    expect(exported).toMatchObject(failure(2, "needs a certificate with the admin role"));
  });
});

describe("an export as CSV", () => {
  it("has a column for each field, and reports what it loses", async () => {
    await client.edit([
      { table: "users", key: "ada", value: { email: 'a,"b"\n', key: "", joined: new Date(0) } },
      {
        table: "users",
        key: "bob",
        value: { email: "=1", age: null, tags: [1n] },
        expiresAt: 4e12,
      },
    ]);
    const expected = [
      "_key,email,key,joined,age,tags,expiresAt",
      'ada,"a,""b""\n","",1970-01-01T00:00:00.000Z,,,',
      `bob,'=1,,,,"[{""$bigint"":""1""}]",2096-10-02T07:06:40.000Z\n`,
    ].join("\n");
    const file = join(directory, "users.csv");
    const { stderr } = await data("export", file, "users");
    expect(readFileSync(file, "utf8")).toBe(expected);
    expect(stderr).toMatch(/version 1 of the store app.*"joined".*"age".*"tags"/s);
    const piped = await octopii("data", "export", "-", "users", "--format", "csv", ...app.reader);
    expect(piped.stdout).toBe(expected);
  });

  it("puts values that are not objects into one column", async () => {
    const { stdout } = await data("export", "-", "sessions", "--format", "csv");
    expect(stdout).toMatch(/^key,value,expiresAt\n1042,a,\S+Z\n$/);
  });

  it("needs exactly one table", async () => {
    expect(await data("export", join(directory, "all.csv"))).toMatchObject(failure(2, "one table"));
  });
});

it("warns of the replicated files for every role and source", async () => {
  const backup = join(directory, "with-files.backup");
  const { files } = app.node.cluster;
  const exportEach = async (): Promise<boolean[]> => {
    await app.node.backup(backup);
    const past = [...app.admin, "--at-revision", `${(await client.describe()).revision}`];
    const warnings: boolean[] = [];
    for (const source of [app.admin, app.reader, ["--backup", backup], past]) {
      const { code, stderr } = await octopii("data", "export", "-", "sessions", ...source);
      expect(code, stderr).toBe(0);
      warnings.push(stderr.includes("leaves out the replicated files"));
    }
    return warnings;
  };
  await files.put("photo", Buffer.from("bytes"));
  await client.edit([{ table: "sessions", key: "1042", value: "with a photo" }]);
  expect(await exportEach()).toEqual([true, true, true, true]);
  await files.delete("photo");
  await client.edit([{ table: "sessions", key: "1042", value: "without a photo" }]);
  expect(await exportEach()).toEqual([false, false, false, false]);
});
