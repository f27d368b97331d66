import { execFile } from "node:child_process";
import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { defineStateMachine, verifyBackup } from "@octopii/core";
import { defineStore, startNode, table } from "@octopii/store";
import { beforeAll, describe, expect, it } from "vitest";
import { temporaryDirectory } from "../support/directories.ts";
import { checkBuild, program } from "../support/program.ts";
import { Service } from "../support/service.ts";

const directory = temporaryDirectory();
const output = join(directory, "output");
const read = (): string => readFileSync(output, "utf8");

/** Runs `octopii` with the rest of a shell's command line, and returns the exit code. */
function shell(line: string, env: NodeJS.ProcessEnv = {}): Promise<unknown> {
  const args = ["-c", `"$0" "$1" ${line}`, process.execPath, program];
  const options = { cwd: directory, env: { PATH: process.env.PATH, ...env } };
  return new Promise((resolve) => {
    execFile("sh", args, options, (error) => resolve(error?.code ?? 0));
  });
}

beforeAll(async () => {
  checkBuild();
  const shop = defineStore({
    name: "shop",
    tables: { names: table<string>(), dates: table<Date>() },
    commands: {
      fill: ({ db }) => {
        db.names.set("a", "tea");
        db.dates.set("a", new Date(0));
      },
    },
  });
  const node = await startNode(shop, { directory: join(directory, "data") });
  await node.commands.fill();
  return () => node.close();
});

describe.skipIf(process.platform === "win32")("with stderr joined to stdout (needs sh)", () => {
  it.each(["- > output 2>&1", "/dev/stdout 2>&1 | cat > output"])("backup %s", async (rest) => {
    expect(await shell(`backup --directory data ${rest}`)).toBe(0);
    expect(await verifyBackup(output)).toMatchObject({ stateMachine: "store/shop" });
  });

  it.each(["-", "/dev/stdout names"])("data export %s writes only JSON", async (rest) => {
    expect(await shell(`data --directory data export ${rest} > output 2>&1`)).toBe(0);
    const lines = read().trimEnd().split("\n");
    expect(lines.map((line) => JSON.parse(line))).toContainEqual(
      expect.objectContaining({ value: "tea" }),
    );
  });

  it("an export fails only where it would have warned", async () => {
    const csv = "data --directory data export --format csv -";
    expect(await shell(`${csv} names > output 2>&1`)).toBe(0);
    expect(read()).toBe("key,value\na,tea\n");
    expect(await shell(`${csv} dates > output 2>&1`)).toBe(1);
    expect(read()).toMatch(/Column "value".*\noctopii: The output is unusable/);
    expect(await shell(`${csv} dates > /dev/null 2>&1`)).toBe(0);
    expect(await shell(`${csv} dates > /dev/null 2> output`)).toBe(0);
    expect(read()).toMatch(/Column "value".*Exported 1 row/s);
  });

  it("a typed export omits its hint about a long line", async () => {
    const state = { text: "x".repeat(1_100_000) };
    const notes = defineStateMachine({
      name: "notes",
      state,
      commands: { add: (_, amount: number) => amount },
      queries: { total: () => 0 },
    });
    const service = await Service.create(notes, [1]);
    await service.start([1]);
    await notes.client(service.getNode(1)).add(1);
    await service.getNode(1).backup(join(directory, "typed"));
    expect(await shell("data --backup typed export - > output 2>&1")).toBe(0);
    expect(read().endsWith('{"$export":"end"}\n')).toBe(true);
  });

  it("a backup fails if Node.js warns meanwhile", async () => {
    const hook = `const net = require("node:net"), { connect } = net.Socket.prototype;
      net.Socket.prototype.connect = function (...args) {
        process.emitWarning("Careful");
        return connect.apply(this, args);
      };`;
    writeFileSync(join(directory, "warn.cjs"), hook);
    const env = { NODE_OPTIONS: "--require ./warn.cjs" };
    expect(await shell("backup --directory data - > output 2>&1", env)).toBe(1);
    expect(read()).toMatch(/Careful.*The output is unusable/s);
  });

  it.each(["status", "verfy"])("backup %s writes no file", async (word) => {
    expect(await shell(`backup --directory data ${word} 2> output`)).toBe(2);
    expect(read()).toContain("a dot or a slash");
    expect(existsSync(join(directory, word))).toBe(false);
  });

  it.each(["./status", "last.backup"])("backup %s writes that file", async (name) => {
    expect(await shell(`backup --directory data ${name}`)).toBe(0);
    expect(existsSync(join(directory, name))).toBe(true);
  });
});
