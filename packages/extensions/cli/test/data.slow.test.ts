import { existsSync, mkdirSync, readdirSync, readFileSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { PassThrough } from "node:stream";
import { StoreError, startNode } from "@octopii/store";
import { type AdminClient, connectAdmin } from "@octopii/store/admin";
import { reservePort } from "@octopii/test-helpers/reserve-ports";
import { afterAll, beforeAll, beforeEach, describe, expect, it, vi } from "vitest";
import type { AdminCall } from "../src/data/calls.ts";
import { setRow } from "../src/data/edit-row.ts";
import { exportCluster } from "../src/data/export.ts";
import { importRows } from "../src/data/import.ts";
import { application, type RunningApplication, startApplication } from "./support/application.ts";
import { temporaryDirectory } from "./support/directories.ts";
import { octopii, readBuffered } from "./support/in-process.ts";
import { start } from "./support/program.ts";

const directory = temporaryDirectory();
const temporary = join(directory, "tmp");
let app: RunningApplication;
let client: AdminClient;
let fileCount = 0;

beforeAll(async () => {
  app = await startApplication(join(directory, "node"));
  client = connectAdmin({ addresses: [`${app.admin[1]}`], certificates: `${app.admin[3]}` });
  mkdirSync(temporary);
});
afterAll(async () => {
  await client.close();
  await app.node.close();
});
beforeEach(() => {
  vi.stubEnv("TMPDIR", temporary);
  return async () => {
    vi.unstubAllEnvs();

    await clear();
  };
});

async function clear(): Promise<void> {
  for (const table of Object.keys(application.tables))
    for (let { length } = [0]; length > 0;) {
      const { rows } = await client.page({ table, limit: 1_000 });
      length = rows.length;
      if (length > 0) await client.edit(rows.map(({ key }) => ({ table, key })));
    }
}

const data = (...args: string[]) => octopii("data", ...args, ...app.admin);
const read = async (table: string, key: string | number) => (await client.get(table, key))?.value;
const failure = (code: number, text: string) => ({ code, stderr: expect.stringContaining(text) });
const user = (key: string, email: unknown) => ({ table: "users", key, value: { email } });
const counts = (length: number) =>
  Array.from({ length }, (_, key) => ({ table: "counts", key, value: 0 }));
const newPath = (): string => join(directory, `${++fileCount}.jsonl`);

function write(lines: readonly unknown[], path = newPath()): string {
  writeFileSync(
    path,
    lines.map((one) => (typeof one === "string" ? one : JSON.stringify(one))).join("\n"),
  );
  return path;
}

/** A call whose client has some of its methods replaced. */
function createCall(changes: Partial<AdminClient>): AdminCall & { stdout: PassThrough } {
  const stdout = new PassThrough();
  const certificate = readFileSync(`${app.reader[3]}/tls.crt`, "utf8");
  const config = { cluster: "lone", credentials: { certificate } };
  const io = { stdout, stderr: new PassThrough() };
  return { client: { ...client, ...changes }, config, io, stdout, json: false } as never;
}

describe("octopii data", () => {
  it("lists tables, and scans by key and by index, in a cluster and in a backup", async () => {
    await client.edit([
      { table: "users", key: "ada", value: { email: "z@x", age: 36, joined: new Date(0) } },
      { table: "users", key: "bob", value: { email: "b@x", joined: new Date(86_400_000) } },
      { table: "things", key: ["a", 1], value: 1n },
      { table: "things", key: ["b", 1], value: 2n },
    ]);
    const backup = newPath();
    await octopii("backup", backup, ...app.admin);
    for (const source of [app.reader, ["--backup", backup]]) {
      const run = (line: string) => octopii("data", ...source, ...line.split(" ").filter(Boolean));
      expect((await run("")).stdout).toMatch(/^users +byEmail +2 +\d+ B +email \(unique\) +1$/m);
      expect((await run("scan users --index byEmail")).stdout).toBe(
        [
          "key  email  joined                    age",
          "bob  b@x    1970-01-02T00:00:00.000Z",
          "ada  z@x    1970-01-01T00:00:00.000Z  36\n",
        ].join("\n"),
      );
      expect((await run("scan users --index byEmail --prefix b")).stderr).toContain("use --gte");
      const since = await run('scan users --index byJoined --gte {"$date":"1970-01-02"} --json');
      expect(JSON.parse(since.stdout).key).toBe("bob");
      const first = await run("scan things --limit 1");
      const next = await run(`scan things ${/--cursor=\S+/.exec(first.stderr)?.[0]}`);
      expect(next).toEqual({
        code: 0,
        stdout: 'key      value\n["b",1]  {"$bigint":"2"}\n',
        stderr: "",
      });
      expect((await run('get things ["a",1]')).stdout).toBe('{\n  "$bigint": "1"\n}\n');
      expect(await run("get users 7")).toMatchObject(failure(1, `write '"7"'`));
    }
    expect(await octopii("data", "--backup", backup, "delete", "users", "ada")).toMatchObject(
      failure(2, "--backup works only with"),
    );
    expect(await octopii("data", "--backup", backup, "export", backup)).toMatchObject(
      failure(2, "would replace the backup"),
    );
  });

  it("sets and deletes rows under a condition, and shows that in a watch", async () => {
    const { revision } = await client.describe();
    const ada = '{"email":"a@x"}';
    expect(await data("set", "users", "ada", ada, "--if-absent")).toMatchObject({ code: 0 });
    for (const [code, text, ...args] of [
      [1, `the row is ${ada}`, "set", "users", "ada", ada, "--if-absent"],
      [1, `the row is ${ada}`, "delete", "users", "ada", "--if-value", "{}"],
      [1, 'Row ada of table users already has ["a@x"]', "set", "users", "bob", ada],
      [1, "has no row bob", "delete", "users", "bob"],
      [2, "email: Expected a string", "set", "users", "bob", "{}"],
      [2, "read-only", "set", "$settings", "a", "1"],
    ] as const)
      expect(await data(...args)).toMatchObject(failure(code, text));
    const denied = await octopii("data", "delete", "users", "ada", ...app.reader);
    expect(denied).toMatchObject(failure(2, "Permission denied"));
    expect(await data("delete", "users", "ada", "--if-value", ada)).toMatchObject({ code: 0 });
    const watched = await data("watch", "users", "--after-revision", `${revision}`, "--count", "2");
    expect(watched.stdout).toMatch(/^\S+ set ada {"email":"a@x"}\n\S+ delete ada\n$/);
  });

  it("merges fields into a row, unless the row changes meanwhile", async () => {
    const value = { email: "a@x", joined: new Date(0) };
    await client.edit([{ table: "users", key: "ada", value, expiresAt: 4e12 }]);
    const set = (...args: string[]) => data("set", "users", "ada", ...args);
    expect(await set('{"age":37}')).toMatchObject(failure(2, "use --merge. Write a date as"));
    expect(await set("[37]", "--merge")).toMatchObject(failure(2, "are objects"));
    expect(await set('{"age":37}', "--merge")).toMatchObject({ code: 0 });
    const merged = { key: "ada", value: { ...value, age: 37 }, expiresAt: 4e12 };
    expect(await client.get("users", "ada")).toEqual(merged);

    const edit: AdminClient["edit"] = (edits) =>
      client.edit([user("ada", "b@x")]).then(() => client.edit(edits));
    const raced = setRow("users", "ada", { age: 38 }, { merge: true }, createCall({ edit }));
    await expect(raced).rejects.toThrow('the row is {"email":"b@x"}');
  });

  it("counts --ttl from the store's time, whatever this machine's clock shows", async () => {
    const edit: AdminClient["edit"] = (edits, options) => {
      clock.mockRestore();
      return client.edit(edits, options);
    };
    const clock = vi.spyOn(Date, "now").mockReturnValue(0);
    await setRow("sessions", "a", "b", { ttl: 600 }, createCall({ edit }));
    expect((await client.get("sessions", "a"))?.expiresAt).toBeCloseTo(Date.now() + 600_000, -6);
  });

  it("escapes control characters in keys, values and errors", async () => {
    const text = "\x1b[2J\x9b\u202e";
    await client.edit([{ table: "things", key: text, value: { [text]: text } }]);
    for (const { stdout, stderr } of [
      await data("scan", "things"),
      await data("get", "things", text),
      await data("export", "-"),
      await octopii("call", "fail", JSON.stringify(text), ...app.admin),
    ])
      expect(stdout + stderr).toMatch(/^[ -~\n\ufffd]*\[2J[ -~\n\ufffd]*$/);
  });

  it("connects to a development node, and points kv to itself", async () => {
    const [certificates, listenAddress] = [newPath(), `127.0.0.1:${await reservePort()}`];
    const options = { dev: true, certificates, listenAddress, directory: newPath(), tickMs: 10 };
    await using _ = await startNode(application, options);
    const flags = ["--dev", "--certificates", certificates, "--addresses", listenAddress];
    await octopii("data", "set", "sessions", "a", '"b"', "--ttl", "never", ...flags);
    expect((await octopii("data", "export", "-", ...flags)).stdout.split("\n")).toEqual([
      expect.stringMatching(/^{"\$export":/),
      '{"table":"sessions","key":"a","value":"b","expiresAt":null}',
      '{"$export":"end"}',
      "",
    ]);
    expect(await octopii("kv", "get", "a", ...flags)).toMatchObject(failure(2, '"octopii data"'));
  });
});

describe("octopii data export", () => {
  it("writes a file that restores every type and expiry", async () => {
    const rows = [
      { table: "sessions", key: "a", value: "x", expiresAt: 4e12 },
      { table: "sessions", key: "a2", value: "renewable" },
      { table: "sessions", key: "b", value: "y", expiresAt: Number.POSITIVE_INFINITY },
      { table: "things", key: 1, value: [new Date(1), 2n ** 70n, Uint8Array.of(1), { $date: 1 }] },
      { table: "things", key: "1", value: null },
      { table: "things", key: ["1", 1], value: new Map([["\u2028", new Set([undefined])]]) },
    ];
    await client.edit(rows);
    const scan = () => Promise.all(["sessions", "things"].map((table) => client.page({ table })));
    const [before, file] = [await scan(), newPath()];
    const exported = await data("export", file, "things", "sessions", "unused");
    expect(exported.stdout).toMatch(/^Exported 6 rows/);
    expect(statSync(file).mode & 0o777).toBe(0o600);
    expect(readdirSync(temporary)).toEqual([]);
    await clear();
    expect(await data("import", file)).toMatchObject({
      code: 0,
      stdout: "Added 6 rows, replaced 0 and skipped 0.\n",
    });
    expect(await scan()).toStrictEqual(before);
  });

  it("rejects a table in place of the file, and the extension of another format", async () => {
    expect(await data("export", "users")).toMatchObject(failure(2, "not a command or a table"));
    expect(await data("export", `${newPath()}.tsv`)).toMatchObject(failure(2, "is JSON Lines"));
  });

  it("leaves no complete output if it cannot read one revision", async () => {
    await client.edit(counts(1));
    const call = createCall({
      page: (one) => app.node.commands.add(1).then(() => client.page(one)),
      changePage: () => Promise.reject(new StoreError("OCTOPII_STORE_REVISION_UNAVAILABLE", "")),
    });
    const file = write(["old"]);
    for (const target of [file, "-"]) {
      const request = { file: target, tables: [], format: "jsonl", io: call.io } as const;
      await expect(exportCluster(request, await client.describe(), call)).rejects.toThrow(
        "changed during the export",
      );
    }
    expect(readFileSync(file, "utf8")).toBe("old");
    expect(readdirSync(directory).filter((name) => name.endsWith(".partial"))).toEqual([]);
    expect(readBuffered(call.stdout)).toMatch(/The export is incomplete.\n$/);
  });

  it.for(["SIGTERM", "SIGHUP"] as const)(
    "waits for its reader, and removes its backup on %s",
    async (signal) => {
      await client.edit(counts(40).map((row) => ({ ...row, value: "x".repeat(100_000) })));
      const { child, ended } = start(["data", "export", "-", ...app.admin]);
      await new Promise((resolve) =>
        child.stdout?.once("data", () => resolve(child.stdout?.pause())),
      );
      expect(readdirSync(temporary)).toHaveLength(1);
      child.once("exit", () => child.stdout?.resume()).kill(signal);
      expect((await ended).code).not.toBe(0);
      expect(readdirSync(temporary)).toEqual([]);
    },
  );
});

describe("octopii data import", () => {
  it.for<[string, unknown[], string]>([
    ["malformed JSON", ["", "{"], "503: The row is not valid JSON"],
    ["a schema error before malformed JSON", [user("a", 1), "{"], "502: .*Expected a string"],
    ["an unknown table", [{ table: "x", key: 1, value: 1 }], '502: .*no table named "x"'],
    ["a missing value", [{ table: "counts", key: 1 }], "502: Expected an object"],
    ["an unknown field", [{ ...user("a", "a"), ttl: 1 }], '502: Unknown field "ttl"'],
    [
      "deep nesting",
      [`{"table":"things","key":1,"value":${"[".repeat(300)}${"]".repeat(300)}}`],
      "502: .*nesting",
    ],
    ["a repeated key", counts(1), "502: Line 2 also has row 0"],
    ["a shared unique entry", [user("a", "first")], "502: Line 1 has the same values"],
    [
      "an entry that is freed too late",
      [user("a", "old"), user("old", "b")],
      "502: The stored row old",
    ],
  ])("names the line of %s, and writes nothing", async ([, lines, problem]) => {
    const revision = await client.edit([user("old", "old")]);
    const file = write([user("first", "first"), ...counts(500), ...lines]);
    const { code, stderr } = await data("import", file, "--replace");
    expect(stderr).toMatch(new RegExp(`, line ${problem}[^]* Nothing was imported.\n$`));
    expect([code, (await client.describe()).revision]).toEqual([2, revision]);
  });

  it("gives a row the unique entry that an earlier line frees", async () => {
    await client.edit([user("old", "a")]);
    const file = write([user("old", "b"), user("new", "a")]);
    expect((await data("import", file, "--replace", "--dry-run")).stdout).toContain(
      "Would add 1 row, replace 1",
    );
    expect(await read("users", "new")).toBeUndefined();
    expect((await data("import", file, "--replace", "--json")).stdout).toContain(
      '{"added":1,"replaced":1,',
    );
    expect(await read("users", "new")).toEqual({ email: "a" });
  });

  it("bounds the bytes of a batch, and halves one that is too large", async () => {
    const sizes: number[] = [];
    const send: AdminClient["importRows"] = async (batch, options) => {
      sizes.push(batch.rows.length);
      if (batch.rows.length > 3) throw new StoreError("OCTOPII_TOO_LARGE", "Too large.");
      return client.importRows(batch, options);
    };
    const file = write(counts(6).map((row) => ({ ...row, value: "x".repeat(100_000) })));
    await importRows(createCall({ importRows: send }), file, {});
    expect(sizes).toEqual([5, 2, 3, 1]);
    expect(await client.measure("counts")).toMatchObject({ rows: 6 });
  });

  it.for([true, false])(
    "resumes without writing a row twice (last batch applied: %s)",
    async (isApplied) => {
      const header = { $export: { format: 1, store: "app", version: 1, revision: 0 } };
      const last = { table: "things", key: 1, value: "last" };
      const lines = [header, ...counts(999), user("a", "a"), last, { $export: "end" }];
      const file = write(lines);
      const send: AdminClient["importRows"] = async (batch, options) => {
        if (batch.rows[0]?.key === 0) return client.importRows(batch, options);
        if (isApplied) await client.importRows(batch, options);
        throw new StoreError("OCTOPII_TIMEOUT", "Timed out.", { outcome: "unknown" });
      };
      await expect(importRows(createCall({ importRows: send }), file, {})).rejects.toThrow(
        "Lines 1 to 501 are imported. Lines 502 to 1001 may be imported.",
      );
      await client.edit([0, 500].map((key) => ({ table: "counts", key, value: 7 })));
      if (isApplied) await client.edit([user("a", "changed"), user("b", "a")]);

      expect(await data("import", file)).toMatchObject(failure(2, "Pass --resume"));
      write(lines.toSpliced(1, 1), file);
      expect(await data("import", file, "--resume")).toMatchObject(failure(2, "has changed"));
      write(lines, file);
      const checkpoint = readFileSync(`${file}.checkpoint`, "utf8");
      const hoursAgo = (hours: number) => `${Math.round(Date.now() - hours * 3_600_000)}`;
      for (const [field, value, problem] of [
        ["sentAt", hoursAgo(23.1), "sent too long ago"],
        ["target", '"other/app"', "is for other/app"],
      ]) {
        write(
          [checkpoint.replace(new RegExp(`(?<="${field}":)[^,}]+`), `${value}`)],
          `${file}.checkpoint`,
        );
        expect((await data("import", file, "--resume")).stderr).toContain(problem);
      }
      write([checkpoint.replace(/(?<="sentAt":)[^,}]+/, hoursAgo(22.9))], `${file}.checkpoint`);

      expect(await data("import", file, "--resume", "--replace")).toMatchObject({ code: 0 });
      const values = [await read("counts", 0), await read("counts", 500), await read("things", 1)];
      expect(values).toEqual([7, isApplied ? 7 : 0, "last"]);
      expect(existsSync(`${file}.checkpoint`)).toBe(false);
      expect(await data("import", file, "--resume")).toMatchObject(failure(2, "has finished"));
    },
  );
});

describe("octopii call", () => {
  const call = (...args: string[]) => octopii("call", ...args, ...app.admin);

  it("lists and runs commands and queries", async () => {
    expect((await call()).stdout).toBe("command  add\ncommand  fail\nquery    echo\n");
    for (let attempt = 0; attempt < 2; attempt++)
      expect((await call("add", "2", "--idempotency-key", "k")).stdout).toBe("2\n");
    const echoed = await octopii("call", "echo", '{"$bigint":"1"}', "--json", ...app.reader);
    expect(echoed.stdout).toBe('{"result":{"$bigint":"1"}}\n');
  });

  it("reports a rejection, a failure and an unknown name", async () => {
    expect(await call("add", "-1", "--json")).toMatchObject({
      ...failure(1, 'rejected the call with NEGATIVE {"amount":-1}. Nothing'),
      stdout: '{"rejection":"NEGATIVE","data":{"amount":-1}}\n',
    });
    expect(await call("fail", '"boom"')).toMatchObject(failure(1, "boom"));
    expect(await call("echo", "open")).toMatchObject(failure(2, `single quotes: '"ada"'`));
    expect(await call("ad")).toMatchObject(failure(2, "(did you mean add?)"));
    expect(await call("add", "1", "--kind", "query")).toMatchObject(failure(2, "has no query add"));
  });
});
