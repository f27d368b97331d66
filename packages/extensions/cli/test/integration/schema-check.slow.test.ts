import { mkdirSync, readdirSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { afterAll, beforeAll, beforeEach, describe, expect, it, vi } from "vitest";
import { locatePackage } from "../../../../../tools/shared/workspace.ts";
import { type RunningApplication, startApplication } from "../support/application.ts";
import { temporaryDirectory } from "../support/directories.ts";
import { octopii } from "../support/in-process.ts";
import { checkBuild, start } from "../support/program.ts";

const repository = fileURLToPath(new URL("../../../../../", import.meta.url));
const directory = temporaryDirectory();
const temporary = join(directory, "tmp");
const backup = join(directory, "today.backup");
let app: RunningApplication;
let projectCount = 0;

beforeAll(async () => {
  checkBuild();
  mkdirSync(temporary);
  app = await startApplication(join(directory, "node"));
  for (const key of ["ada", "bob\u202e"]) {
    const value = JSON.stringify({ email: key, age: 36 });
    await octopii("data", "set", "users", key, value, ...app.admin);
  }
  await octopii("backup", backup, ...app.admin);
});
afterAll(() => app.node.close());
beforeEach(() => {
  vi.stubEnv("TMPDIR", temporary);
  return () => {
    vi.unstubAllEnvs();
    expect(readdirSync(temporary).filter((name) => !name.startsWith("tsx"))).toEqual([]);
  };
});

/** Creates a project with these packages of the repository, and returns the path of its module. */
function createModule(source: string, file = "store.mjs", packages = ["store"]): string {
  const project = join(directory, `project-${++projectCount}`);
  mkdirSync(join(project, "node_modules/@octopii"), { recursive: true });
  for (const name of packages)
    symlinkSync(locatePackage(repository, name), join(project, "node_modules/@octopii", name));
  symlinkSync(join(repository, "tools/node_modules/tsx"), join(project, "node_modules/tsx"));
  const imports = 'import { defineStore, table } from "@octopii/store";';
  writeFileSync(join(project, file), `${imports}\n${source}`);
  return join(project, file);
}

const check = (...args: string[]) => start(["schema", "check", ...args]).ended;
const define = (fields: string, name = "store"): string =>
  `export const ${name} = defineStore({ name: "app", ${fields} });`;
const uniqueAge = define('tables: { users: table<{ age: number }>().unique("age", ["age"]) }');
const withMigration = (step: string): string =>
  define(`version: 2, tables: { users: table() },
    migrations: { 2: { from: { users: table() }, step: ${step} } }`);

describe("octopii schema check", () => {
  it("exits with 1 for harm to a cluster, and escapes the examples", async () => {
    const { code, stdout } = await check(createModule(uniqueAge, "store.ts"), ...app.admin);
    expect(stdout).toMatch(/^users +2 +0$/m);
    expect(stdout).toMatch(
      /^HARM index:users\.age: .*users\.age.*\n +Row "bob\\u202e" has the same/m,
    );
    expect(stdout).toMatch(/\nDo not deploy: the check found harm \(index:users\.age\)\.\n$/);
    expect(code).toBe(1);
  });

  it("exits with 0 for accepted harm, and keeps the module's output out of --json", async () => {
    const source = `${uniqueAge} console.log("loaded"); setInterval(() => {}, 1000);`;
    const module = createModule(source, "store.mts");
    const result = await check(module, "--backup", backup, "--json", "--accept", "index:users.age");
    expect(result).toMatchObject({ code: 0, stderr: "loaded\n" });
    expect(JSON.parse(result.stdout)).toMatchObject({
      isSafe: true,
      accepted: ["index:users.age"],
    });
  });

  it("migrates a copy on disk if the project has LMDB", async () => {
    const step = `({ db }, count = 0) => {
      if (count === 0) console.log(readdirSync(process.env.TMPDIR, { recursive: true }).join());
      db.users.set("big" + count, "x".repeat(500_000));
      return count < 39 ? count + 1 : undefined;
    }`;
    const source = `import { readdirSync } from "node:fs"; ${withMigration(step)}`;
    const module = createModule(source, "store.mjs", ["store", "store-lmdb"]);
    const { code, stdout, stderr } = await check(module, "--backup", backup);
    expect(stderr).toMatch(/octopii-check-\w+.data\.mdb/);
    expect(stdout).toMatch(/^users +2 -> 42 +0$/m);
    expect(stdout).toMatch(/\nSafe to deploy, but it cannot be rolled back\.\n$/);
    expect(code).toBe(0);
  });

  it("checks the export that --export names", async () => {
    const module = createModule(define("") + define("version: 2", "next"));
    const ambiguous = await check(module, "--backup", backup);
    expect(ambiguous).toMatchObject({ code: 2, stderr: expect.stringContaining("next, store") });
    const flags = ["--export", "next", "--accept", "migration"];
    expect((await check(module, "--backup", backup, ...flags)).code).toBe(1);
  });

  it.each([
    ["exports no store", "export const one = 1;", "exports no result of defineStore()"],
    ["throws", 'throw new Error("No luck");', "No luck"],
    ["ends its process", "process.exit(0);", "ended with exit code 0"],
  ])("exits with 2 if the module %s", async (_, source, text) => {
    const result = await check(createModule(source), "--backup", backup);
    expect(result).toMatchObject({ code: 2, stdout: "", stderr: expect.stringContaining(text) });
  });

  it("exits with 2 without the admin role, a cluster, a backup or a module", async () => {
    const module = createModule(define(""));
    const unreachable = [...app.admin.with(1, "127.0.0.1:1"), "--timeout", "1"];
    for (const [text, ...args] of [
      ["admin", module, ...app.reader],
      ["127.0.0.1:1", module, ...unreachable],
      ["backup", module, "--backup", module],
      ["is not a file", "missing.ts", ...app.admin],
    ] as [string, ...string[]][])
      expect(await check(...args)).toMatchObject({
        code: 2,
        stdout: "",
        stderr: expect.stringContaining(text),
      });
  });

  it("stops a blocked migration on SIGTERM, and removes the copy", async () => {
    const module = createModule(withMigration('() => { console.log("started"); for (;;); }'));
    const run = start(["schema", "check", module, ...app.admin]);
    await run.seen(/started/);
    run.child.kill("SIGTERM");
    expect(await run.ended).toMatchObject({
      code: 2,
      stderr: expect.stringContaining("interrupted"),
    });
  });
});
