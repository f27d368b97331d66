import { PassThrough } from "node:stream";
import { text } from "node:stream/consumers";
import { expect, it, vi } from "vitest";
import { run } from "../src/program.ts";
import type { Io } from "../src/terminal/output.ts";

const { loaded, recordImport } = vi.hoisted(() => {
  const loaded: string[] = [];
  const recordImport = (name: string) => (importOriginal: () => Promise<object>) => {
    loaded.push(name);
    return importOriginal();
  };
  return { loaded, recordImport };
});
vi.mock("../src/certs/certs-command.ts", recordImport("certs"));
vi.mock("../src/node/node-command.ts", recordImport("node"));
vi.mock("@octopii/http", recordImport("http"));

async function readHelp(...args: string[]): Promise<string> {
  const stdout = new PassThrough();
  const io = { stdout, stderr: new PassThrough(), env: {} } as unknown as Io;
  expect(await run([...args, "--help"], io)).toBe(0);
  return text(stdout.end());
}

it("imports only the named command, and finds each one that the help lists", async () => {
  expect(loaded).toEqual([]);
  await readHelp("certs");
  expect(loaded).toEqual(["certs"]);
  await readHelp("node");
  expect(loaded).toEqual(["certs", "node"]);

  const help = await readHelp();
  expect(loaded).toEqual(["certs", "node"]);
  const list = help.slice(help.indexOf("Commands:"), help.indexOf("  help "));
  const names = list.match(/(?<=^ {2})[a-z-]+/gm) ?? [];
  expect(names).toEqual(expect.arrayContaining(["dev", "reset-time", "wal"]));
  for (const name of names) expect(await readHelp(name)).toContain(`Usage: octopii ${name} `);
  expect(loaded).toContain("http");
  expect(await readHelp("--", "help", "wal")).toMatch(/^Inspect and repair.*\n +repair /ms);
}, 120_000);
