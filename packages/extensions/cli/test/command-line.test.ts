import { describe, expect, it } from "vitest";
import { suggest } from "../src/command/suggest.ts";
import { octopii } from "./support/in-process.ts";

const commands = [
  "dev",
  "node",
  "status",
  "data",
  "call",
  "jobs",
  "timers",
  "files",
  "members",
  "transfer",
  "snapshot",
  "backup",
  "restore",
  "skip",
  "reset-time",
  "recover",
  "kv",
  "lock",
  "send",
  "receive",
  "certs",
  "wal",
];

describe("octopii", () => {
  it.each([[["--help"]], [["-h"]], [["help"]]])("prints help for %j", async (args) => {
    const { code, stdout, stderr } = await octopii(...args);
    expect(code).toBe(0);
    expect(stderr).toBe("");
    for (const name of commands) expect(stdout).toMatch(new RegExp(`^  ${name} `, "m"));
  });

  it.each(commands)("prints the help of %s with examples", async (name) => {
    const { code, stdout } = await octopii(name, "--help");
    expect(code).toBe(0);
    expect(stdout).toMatch(/^usage: octopii /im);
    expect(stdout).toMatch(/^examples?:$/im);
    expect((await octopii("help", name)).stdout).toBe(stdout);
  });

  it.each([...commands, ""])("fits the help of %j into 80 columns", async (name) => {
    const { stdout } = await octopii(...[name, "--help"].filter(Boolean));
    expect(stdout.split("\n").filter((line) => line.length > 80)).toEqual([]);
  });

  it("prints its version", async () => {
    expect((await octopii("--version")).stdout).toMatch(/^\d+\.\d+\.\d+\n$/);
  });

  it.each([
    [[], ["dev", "node", "status"]],
    [["wal"], ["info", "dump", "verify", "repair"]],
    [["kv"], ["put", "get", "del", "keys", "watch"]],
  ])("lists the commands on stderr if none follows %j", async (args, names) => {
    const { code, stdout, stderr } = await octopii(...args);
    expect({ code, stdout }).toEqual({ code: 2, stdout: "" });
    for (const name of names) expect(stderr).toMatch(new RegExp(`^  ${name} `, "m"));
  });

  const missingConfig = "required option '--config <file>' not specified";
  const missingNodeConfig = "pass --config <file>, or set the OCTOPII_* variables";
  const valueOrFile = "kv put requires either a value or --file, but not both";

  it.each([
    ["stauts", "unknown command 'stauts' (Did you mean status?)"],
    ["constructor", "unknown command 'constructor'"],
    ["dev --nods 3", "unknown option '--nods' (Did you mean --nodes?)"],
    ["kv put flags -v", "unknown option '-v'"],
    ["dev extra", "too many arguments for 'dev'. Expected 0 arguments but got 1: extra"],
    [
      "dev --nodes 0",
      "option '--nodes <n>' argument '0' is invalid. Expected an integer from 1 to 9",
    ],
    [
      "dev --nodes 3.5",
      "option '--nodes <n>' argument '3.5' is invalid. Expected an integer from 1 to 9",
    ],
    ["dev --base-port 65535", "--base-port must be at most 65527, not 65535"],
    ["dev --json", "--json requires --once"],
    ["dev --directory=", "option '--directory <dir>' argument '' is invalid. Expected a path"],
    ["recover", missingNodeConfig],
    ["node", missingNodeConfig],
    [
      "node --config x --log-level loud",
      "option '--log-level <level>' argument 'loud' is invalid. Allowed choices are trace, debug, info, warn, error",
    ],
    ["send --to a:1", "missing required argument 'files'"],
    ["send x", "required option '--to <address>' not specified"],
    ["send x y --to a:1 --name z", "--name requires a single file"],
    ["receive", missingConfig],
    ["receive --config x", "required option '--listen <address>' not specified"],
    [
      "receive --config x --listen a:1 --count 0",
      "option '--count <n>' argument '0' is invalid. Expected an integer of at least 1",
    ],
    ["wal inof x", "unknown command 'inof' (Did you mean info?)"],
    ["wal info", "missing required argument 'dir'"],
    ["skip", "missing required argument 'index'"],
    [
      "skip last",
      "command-argument value 'last' is invalid for argument 'index'. Expected an integer of at least 1",
    ],
    ["kv pit a", "unknown command 'pit' (Did you mean put?)"],
    ["kv put a", valueOrFile],
    ["kv put a b --file x", valueOrFile],
    ["kv get", "missing required argument 'key'"],
    ["kv keys a b", "too many arguments for 'keys'. Expected 1 argument but got 2: a, b"],
    ["kv get a --config", "option '--config <file>' argument missing"],
    ["kv get a --config --json", "option '--config <file>' argument missing"],
    ["kv get a --json=yes", "unknown option '--json=yes'"],
    ["kv get a --file x", "unknown option '--file'"],
  ])("rejects %j with a one-line error", async (line, problem) => {
    expect(await octopii(...line.split(" "))).toEqual({
      code: 2,
      stdout: "",
      stderr: `octopii: ${problem}; add --help for usage.\n`,
    });
  });

  it.each([
    "status --config /nowhere.json",
    "kv --config /nowhere.json get a",
    "kv put --config /nowhere.json -- flags -v",
    "members --config /nowhere.json",
    "snapshot --config /nowhere.json",
  ])("parses %j and reports the missing configuration", async (line) => {
    expect(await octopii(...line.split(" "))).toEqual({
      code: 2,
      stdout: "",
      stderr:
        "octopii: Cannot read the configuration: /nowhere.json does not exist. Pass the path of a JSON file.\n",
    });
  });
});

describe("suggestion", () => {
  const known = ["put", "get", "status", "restart"];

  it.each([
    ["stauts", " (did you mean status?)"],
    ["RESTART", " (did you mean restart?)"],
    ["pt", " (did you mean put?)"],
    ["banana", ""],
    ["", ""],
  ])("maps %j to %j", (word, expected) => {
    expect(suggest(word, known)).toBe(expected);
  });
});
