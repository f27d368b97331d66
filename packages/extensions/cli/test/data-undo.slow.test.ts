import { cpSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { noopLogger } from "@octopii/common";
import { coordination } from "@octopii/coordination";
import { type AdminClient, connectAdmin } from "@octopii/store/admin";
import { afterAll, beforeAll, expect, it } from "vitest";
import { type RunningApplication, startApplication } from "./support/application.ts";
import { temporaryDirectory } from "./support/directories.ts";
import { octopii } from "./support/in-process.ts";

const directory = temporaryDirectory();
let app: RunningApplication;
let client: AdminClient;

const getOptions = () => ({ addresses: [`${app.admin[1]}`], certificates: `${app.admin[3]}` });

beforeAll(async () => {
  app = await startApplication(join(directory, "node"), [coordination()]);
  client = connectAdmin(getOptions());
});
afterAll(async () => {
  await client.close();
  await app.node.close();
});

async function replaceNode(name: string, options: Parameters<typeof startApplication>[2]) {
  await client.close();
  await app.node.close();
  app = await startApplication(join(directory, name), [], options);
  client = connectAdmin(getOptions());
}

const data = (line: string, ...more: string[]) =>
  octopii("data", ...line.split(" "), ...more, ...app.admin);
const failure = (code: number, text: string) => ({ code, stderr: expect.stringContaining(text) });
const write = (table: string, ...rows: [key: string | number, value?: unknown][]) =>
  client.edit(rows.map(([key, value]) => ({ table, key, value })));
const scan = async (table: string) => (await client.page({ table })).rows;

it('follows the runbook "I deleted the wrong rows"', async () => {
  await write("counts", [6, 60], [7, 70], [8, 80], [9, 90]);
  const mistake = await write("counts", [6], [7], [8]);
  await write("counts", [7, 71], [9], [10, 100]);
  const { snapshotIndex } = app.node.cluster.status();
  const guide = readFileSync(
    new URL("../../../../docs/operate/backup.md", import.meta.url),
    "utf8",
  );
  const results = [];
  for (const [, line = ""] of guide.matchAll(/^ {3}octopii data (.*)$/gm)) {
    const revisions = (text: string) => String(Number(text) - 1042 + mistake);
    const { code, stdout } = await data(
      line.replace("orders", "counts").replace(/104\d/, revisions),
    );
    results.push([
      code,
      ...stdout
        .replaceAll(/ \S+Z /g, " ")
        .trimEnd()
        .split("\n"),
    ]);
  }
  const conflict = "conflict 7 The row has changed again.";
  expect(results).toEqual([
    [0, ...[6, 7, 8].map((key) => `${mistake} delete ${key}`), `${mistake + 1} delete 9`],
    [0, "key  value", "6    60", "7    70", "8    80", "9    90"],
    [0, "deleted 6 60", "changed 7 70 -> 71", "deleted 8 80", "deleted 9 90", "added 10 100"],
    [1, conflict, "would revert 6", "would revert 8"],
    [1, conflict, "reverted 6", "reverted 8"],
    [0, `${mistake - 1} set 7 70`, `${mistake} delete 7`, `${mistake + 1} set 7 71`],
  ]);
  expect((await scan("counts")).map(({ value }) => value)).toEqual([60, 71, 80, 100]);
  expect(app.node.cluster.status().snapshotIndex).toBe(snapshotIndex);
});

it("reverts a range over several revisions, with its expiries, and only once", async () => {
  await write("sessions", ["a1", "old"], ["a2", "old"], ["b1", "old"]);
  await client.edit([{ table: "sessions", key: "a2", value: "old", ttlMs: Infinity }]);
  const before = await scan("sessions");
  const from = await write("sessions", ["a1"], ["a2", "bad"], ["b1"]);
  const to = await write("sessions", ["a3", "bad"]);
  const line = `revert sessions --prefix a --from ${from} --to ${to}`;
  expect(await data(line)).toMatchObject(failure(0, "Reverted 3 rows"));
  expect(await scan("sessions")).toEqual(before.slice(0, 2));
  expect(await data(line)).toMatchObject(failure(0, "Reverted 0 rows. Nothing to do: 3."));
});

it("reverts the other rows if a unique index rejects one", async () => {
  await write("users", ["ada", { email: "a" }], ["bob", { email: "b" }]);
  const mistake = await write("users", ["ada"], ["bob"]);
  await write("users", ["eve", { email: "a" }]);
  const { stdout } = await data(`revert users --from ${mistake}`);
  expect(stdout).toMatch(/^conflict ada Row eve .* byEmail.\nreverted bob\n$/);
});

it("reads tuple bounds as a scan does", async () => {
  const keys = ["acme", "beta", "core"].map((tenant): [string, number] => [tenant, 1]);
  await client.edit(keys.map((key) => ({ table: "things", key, value: 1 })));
  const mistake = await client.edit(keys.map((key) => ({ table: "things", key })));
  const { stdout } = await data(`revert things --gt ["acme"] --lte ["beta"] --from ${mistake}`);
  expect(stdout).toBe('reverted ["beta",1]\n');
});

it("refuses a bound of another type than the keys", async () => {
  const mistake = await write("counts", [500, 1]);
  for (const line of [`revert counts --from`, `history counts --from`, `diff counts --at-revision`])
    expect(await data(`${line} ${mistake} --lt a`)).toMatchObject({
      stdout: "",
      stderr: expect.stringContaining("has a string for the key"),
    });
  expect(await client.get("counts", 500)).toMatchObject({ value: 1 });
  await write("counts", [500]);
});

it("refuses to diff mixed keys, although one of them has the bound's type", async () => {
  const keys = [1, "z"].map((part) => ["mixed", part]);
  const added = await client.edit(keys.map((key) => ({ table: "things", key, value: 1 })));
  const range = '--prefix ["mixed"] --lt ["mixed","a"]';
  const result = await data(`diff things ${range} --at-revision ${added - 1}`);
  await client.edit(keys.map((key) => ({ table: "things", key })));
  expect(result).toMatchObject({ code: 2, stdout: "" });
  expect(result.stderr).toMatch(/has a string for .*, where the rows have a number/);
});

it("does not bring back a row that was created and deleted again later", async () => {
  await write("things", ["gone", 1]);
  const mistake = await write("things", ["gone"]);
  await write("things", ["gone", 2]);
  await write("things", ["gone"]);
  expect((await data(`revert things --from ${mistake}`)).stdout).toMatch(/^conflict gone /);
});

it("reverts an expiry that has removed the row", async () => {
  await write("things", ["kept", 1]);
  const mistake = await client.edit([{ table: "things", key: "kept", value: 1, ttlMs: 1 }]);
  await expect.poll(() => client.get("things", "kept")).toBeUndefined();
  expect((await data(`revert things --from ${mistake}`)).stdout).toBe("reverted kept\n");
});

it("reverts to the stored value, without applying the schema again", async () => {
  await client.edit([{ table: "users", key: "old", value: { mail: "o" }, skipSchema: true }]);
  await data(`revert users --from ${await write("users", ["old"])}`);
  expect((await client.get("users", "old"))?.value).toEqual({ mail: "o" });
});

it("selects a moment by the time of its write", async () => {
  await write("things", ["timed", 1]);
  const { time } = JSON.parse((await data("history things timed --json")).stdout);
  await write("things", ["timed", 2]);
  const at = (ms: number) => data(`get things timed --at ${new Date(ms).toISOString()}`);
  expect(await at(time)).toMatchObject({ code: 0, stdout: "1\n" });
  expect((await at(time - 1)).code).not.toBe(0);
  expect(await data("tables --at 2001-01-01T00:00Z")).toMatchObject(failure(0, "revision 0"));
});

it.for([
  ["revert kv --from 2", "belongs to a module"],
  ["revert counts --from 3 --to 2", "--to is before --from"],
  ["revert counts --from 2030-01-31T12:00Z", "requires --to"],
  ["delete counts 6 --at-revision 2", "works only with"],
  ["diff counts", "requires --at"],
  ["purge --at-revision 2", "cannot change"],
  ["tables --at-revision 99999", "the node's log: it ends before revision 99999"],
] as const)("rejects %s", async ([line, text]) => {
  const { code, stderr } = await data(line);
  expect(stderr).toContain(text);
  expect(code).not.toBe(0);
});

it("denies the past to a reader", async () => {
  const { code, stderr } = await octopii("data", "--at-revision", "1", ...app.reader);
  expect(stderr).toContain("admin");
  expect(code).not.toBe(0);
});

it("replays from a snapshot, and names the oldest moment after a compaction", async () => {
  await replaceNode("compacted", { trailingEntries: 0 });
  await write("counts", [1, 1]);
  const oldest = await write("counts", [1, 2]);
  await app.node.cluster.snapshot();
  await write("counts", [1, 3]);
  // Commands that only read compact nothing.
  await octopii("backup", join(directory, "file"), ...app.admin);
  await write("counts", [1, 4]);
  expect(await data("export -")).toMatchObject({ code: 0 });
  expect((await data(`get counts 1 --at-revision ${oldest}`)).stdout).toBe("2\n");
  for (const moment of [`--at-revision ${oldest - 1}`, "--at 2001-01-01T00:00Z"])
    expect((await data(`get counts 1 ${moment}`)).stderr).toContain(`with revision ${oldest} at`);
});

it("audits the keys of a revert, but not their values", async () => {
  const records: object[] = [];
  const logger = { ...noopLogger, warn: (fields: object) => void records.push(fields) };
  await replaceNode("audited", { logger });
  await write("things", ["ada", "private"]);
  const mistake = await write("things", ["ada"], ["bob", "private"]);
  const listEdits = () => records.filter((fields) => Object(fields).operation === "edit");
  records.length = 0;
  await data(`revert things --from ${mistake} --dry-run`);
  expect(listEdits()).toEqual([]);
  await data(`revert things --from ${mistake}`);
  const rows = ["set 'things' 'ada'", "delete 'things' 'bob'"];
  expect(listEdits()).toMatchObject([
    { audit: true, caller: "admin", role: "admin", arguments: { count: 2, rows } },
  ]);
  expect(JSON.stringify(records)).not.toContain("private");
});

it("refuses to revert rows of another schema version", async () => {
  await write("things", ["old", 1]);
  const mistake = await write("things", ["old"]);
  await client.close();
  app = await app.migrate();
  await app.node.commands.add(1);
  client = connectAdmin(getOptions());
  expect(await data(`revert things --from ${mistake}`)).toMatchObject(
    failure(2, "have schema version 1, and the store has version 2"),
  );
  expect(await client.get("things", "old")).toBeUndefined();
});

it("purges a deleted value from the history, the node's files and new backups", async () => {
  await replaceNode("purged", {});
  const secret = "deleted-password";
  await write("things", ["ada", secret], ["bob", "kept"]);
  const revision = await write("things", ["ada"]);
  const root = join(directory, "purged");
  const listHolders = () =>
    readdirSync(root, { recursive: true, encoding: "utf8" })
      .filter((name) => /\.(wal|snapshot|backup)$/.test(name))
      .filter((name) => readFileSync(join(root, name)).includes(secret));
  expect(await octopii("data", "purge", ...app.reader)).toMatchObject(
    failure(2, "Permission denied"),
  );
  expect(listHolders()).not.toEqual([]);
  const purged = await data("purge");
  expect(purged.stderr).toContain("If a result held a deleted value, purge again");
  expect(purged).toMatchObject({
    ...failure(0, "Backups and the free pages"),
    stdout: `Dropped the history up to revision ${revision}.\nUnused uploads: 0 deleted, 0 kept until their grace has passed.\nNode 1 dropped its log and older snapshots.\n`,
  });
  await app.node.backup(join(root, "new.backup"));
  expect(listHolders()).toEqual([]);
  const watch = ["data", "watch", "things", "--after-revision", "0"];
  expect(await octopii(...watch, ...app.reader)).toMatchObject(failure(1, "no longer available"));
  expect(await scan("things")).toEqual([{ key: "bob", value: "kept" }]);
  expect(JSON.parse((await data("purge --json")).stdout).members).toMatchObject([
    { id: 1, error: null },
  ]);
});

it("lists and reverts changes from a continuous backup", async () => {
  const destination = join(directory, "backup");
  await replaceNode("continuous", { backup: { destination, maxLagMs: 200 } });
  const run = (line: string) => data(line, "--backup", destination);
  const waitFor = (revision: number) =>
    expect
      .poll(async () => (await run(`tables --at-revision ${revision}`)).code, { timeout: 60_000 })
      .toBe(0);
  await expect.poll(() => app.node.cluster.status().lastBackupAt, { timeout: 60_000 }).toBeTruthy();
  await write("things", ["x", 1], ["y", 2], ["z", 3]);
  const writtenAt = Date.now();
  // Let the two writes differ in their times.
  await expect.poll(() => Date.now(), { interval: 1 }).toBeGreaterThan(writtenAt + 5);
  const mistake = await write("things", ["x"], ["y"], ["z"]);
  await waitFor(mistake);
  expect(await run(`history things --gt x --limit 1 --from ${mistake}`)).toMatchObject({
    ...failure(0, "Earlier changes not shown: 1."),
    stdout: expect.stringMatching(/^\d+ \S+ delete z\n$/),
  });
  const { time } = JSON.parse((await run("history things z --deletes --json")).stdout);
  const at = new Date(time).toISOString();
  // A copy of the backup stands for one that lags behind the cluster.
  const lagging = join(directory, "lagging");
  cpSync(destination, lagging, { recursive: true, filter: (path) => !path.endsWith(".tmp") });
  await write("counts", [1, 1]);
  expect(
    await data(`revert things --from ${at} --to 2100-01-01T00:00Z --backup`, lagging),
  ).toMatchObject(failure(1, `ends before 2100-01-01T00:00:00.000Z, with revision ${mistake}`));
  expect(await scan("things")).toEqual([]);
  await waitFor(mistake + 1);
  expect((await run(`revert things --lt z --from ${at} --to ${at}`)).code).toBe(0);
  expect((await scan("things")).map(({ key }) => key)).toEqual(["x", "y"]);
  await replaceNode("unrelated", {});
  await write("things", ["own", 1]);
  expect(await run(`revert things --from ${mistake}`)).toMatchObject(
    failure(2, "not this cluster's"),
  );
});

it("finds a mistake from before a restore, and keeps the changes after that", async () => {
  const destination = join(directory, "histories");
  mkdirSync(destination);
  const backup = { destination, maxLagMs: 200 };
  const run = (line: string) => data(line, "--backup", destination);
  await replaceNode("old-disk", { backup });
  await expect.poll(() => app.node.cluster.status().lastBackupAt, { timeout: 60_000 }).toBeTruthy();
  await write("things", ["x", 1], ["y", 1]);
  const mistake = await write("things", ["x"], ["y"]);
  const [{ history }] = JSON.parse((await octopii("backup", "list", destination, "--json")).stdout);
  const restore = async (options: object): Promise<void> => {
    const config = join(directory, "new-disk.json");
    writeFileSync(config, JSON.stringify(options));
    expect(await octopii("restore", destination, "--config", config)).toMatchObject({ code: 0 });
  };
  await replaceNode("new-disk", { backup, prepare: restore });
  await app.node.cluster.claimBackup({ timeoutMs: 60_000 });
  await write("things", ["y", 2]);
  const last = await write("things", ["y"]);
  await expect
    .poll(async () => (await run(`tables --at-revision ${last}`)).code, { timeout: 60_000 })
    .toBe(0);
  expect((await run("history things")).stderr).toContain(`--history ${history}`);
  const { stdout } = await run(`revert things --from ${mistake} --history ${history}`);
  expect(stdout).toBe("conflict y The row has changed again.\nreverted x\n");
});
