import { cpSync, existsSync, lstatSync, mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { defineStore, startNode, table } from "@octopii/store";
import { nodeFileSystem } from "@octopii/system";
import { afterEach, expect, it, onTestFinished, vi } from "vitest";
import { temporaryDirectory } from "./support/directories.ts";
import { octopii } from "./support/in-process.ts";

const root = temporaryDirectory();
const previous = process.cwd();
afterEach(() => {
  process.chdir(previous);
  vi.unstubAllEnvs();
});

/** Starts a node with one row, whose value is the path of its data directory. */
async function startProject(project: string, name = "app") {
  const directory = join(root, project, ".octopii", name);
  const store = defineStore({
    name,
    tables: { rows: table<string>() },
    commands: { add: ({ db }) => db.rows.set("a", directory) },
  });
  const node = await startNode(store, { directory });
  onTestFinished(() => node.close());
  await node.commands.add();
  return { node, directory };
}

async function readRow(project: string, ...flags: string[]): Promise<string> {
  process.chdir(join(root, project));
  const { stdout, stderr } = await octopii("data", "get", "rows", "a", "--json", ...flags);
  return stdout + stderr;
}

const copyProject = (from: string, to: string): void =>
  cpSync(join(root, from), join(root, to), {
    recursive: true,
    // A beacon is a socket on Linux, and a file that cannot be opened on Windows.
    filter: (path) => !path.includes("lock.beacon.") && !lstatSync(path).isSocket(),
  });

it("acts on the node of the working directory, and never on another", async () => {
  const [first, second] = [await startProject("first"), await startProject("second")];
  expect(await readRow("first")).toContain(JSON.stringify(first.directory));
  expect(await readRow("second", "--dev")).toContain(JSON.stringify(second.directory));
  expect((await octopii("status")).code).toBe(0);
  await second.node.close();
  expect(await readRow("second")).toContain("No node is running in");
  copyProject("first", "copy");
  expect(await readRow("copy")).toContain("No node is running in");
  expect(await readRow("copy", "--directory", ".octopii/app")).toContain("was copied from");
  expect(await readRow(".", "--dev")).toContain("pass --directory");
});

it("does not choose between two running stores", async () => {
  const [blog, shop] = [await startProject("two", "blog"), await startProject("two", "shop")];
  expect(await readRow("two")).toContain("Choose one with --directory");
  expect(await readRow("two", "--directory", shop.directory)).toContain(
    JSON.stringify(shop.directory),
  );
  await shop.node.close();
  expect(await readRow("two")).toContain(JSON.stringify(blog.directory));
});

it("backs up the single node that OCTOPII_DIRECTORY names", async () => {
  vi.stubEnv("OCTOPII_DIRECTORY", (await startProject("deployed")).directory);
  const file = join(root, "app.backup");
  expect(await octopii("backup", file)).toMatchObject({ code: 0 });
  expect(existsSync(file)).toBe(true);
});

it("uses the configuration of octopii dev only while it runs in this directory", async () => {
  const dev = join(root, "original", ".octopii", "dev");
  mkdirSync(dev, { recursive: true });
  writeFileSync(join(dev, "client.json"), "{}");
  const lock = await nodeFileSystem.lock(dev);
  onTestFinished(() => lock.release());
  await lock.confirm();
  expect(await readRow("original")).toContain("cluster must be a non-empty string");
  copyProject("original", "clone");
  expect(await readRow("clone")).toContain("No node is running in");
  const { directory } = await startProject("clone");
  expect(await readRow("clone")).toContain(JSON.stringify(directory));
});
