import { CoreError } from "@octopii/core";
import { StoreError } from "@octopii/store";
import { afterEach, beforeEach, describe, expect, it, vi } from "vitest";
import type { DevCluster } from "../src/dev/cluster.ts";
import type { NodeReport } from "../src/dev/node-process.ts";
import { Shell } from "../src/dev/shell.ts";
import { createLiveView } from "../src/dev/view.ts";
import { CliError } from "../src/errors.ts";
import { escapeOutput } from "../src/terminal/output.ts";
import { colourful, plain } from "../src/terminal/text.ts";
import { Keyboard, Terminal } from "./support/terminal.ts";

// Readline disables line editing if TERM is "dumb".
beforeEach(() => void vi.stubEnv("TERM", "xterm"));
afterEach(() => {
  vi.unstubAllEnvs();
});

/** Opens a shell on a fake terminal with a stub cluster. */
function open(columns: number, client: object = {}, more: object = {}, signal?: AbortSignal) {
  const terminal = new Terminal(columns, 24);
  const reports = [1, 2, 3].map(
    (id): NodeReport => ({
      id,
      address: `127.0.0.1:2755${id}`,
      state: "up",
      pid: 20_000 + id,
      status: null,
      lastLogLine: null,
      exitCause: null,
      log: `/a/rather/long/path/to/node-${id}/log.txt`,
    }),
  );
  const members = reports.map(({ id, address }) => ({ id, address }));
  const leader = () => null;
  const cluster = {
    store: { commands: client, queries: client },
    members,
    leader,
    directory: "/some/where",
    report: () => [...reports],
    refresh: async () => undefined,
    ...more,
  };
  const handlers = { line: () => undefined, interrupt: () => undefined };
  const output = escapeOutput(terminal as unknown as NodeJS.WriteStream);
  const streams = [new Keyboard(), output] as unknown as [NodeJS.ReadStream, NodeJS.WriteStream];
  const view = createLiveView(
    () => cluster as unknown as DevCluster,
    ...streams,
    colourful,
    handlers,
  );
  const shell = new Shell(cluster as unknown as DevCluster, view, () => undefined, signal);
  const rows = (): string[] => terminal.text.split("\n");
  return { terminal, view, shell, reports, rows };
}

const failed = new StoreError("OCTOPII_TIMEOUT", "No leader.");
const unknown = new StoreError("OCTOPII_TIMEOUT", "No response.", { outcome: "unknown" });

describe("with an application", () => {
  it("offers deploy in place of the commands for keys", async () => {
    const { shell, view, rows } = open(80, {}, { appUrl: "http://127.0.0.1:3000" });
    await shell.execute("help");
    const names = rows().flatMap((row) => /^ {2}(\w+)/.exec(row)?.[1] ?? []);
    expect(names.join(" ")).toBe("deploy kill restart status help quit");
    view.close();
  });
});

describe("restart", () => {
  it("starts no process after Ctrl-C", async () => {
    const [stopping, start] = [new AbortController(), vi.fn()];
    const { shell, view } = open(80, {}, { stop: () => stopping.abort(), start }, stopping.signal);
    await shell.execute("restart 2");
    expect(start).not.toHaveBeenCalled();
    view.close();
  });

  it("leaves reporting a failed start to the view", async () => {
    const failure = new CliError(
      "OCTOPII_CLI_INVALID_INPUT",
      "Node 2 failed to start: invalid configuration.",
      { details: { node: 2 } },
    );
    const { shell, rows, view } = open(
      80,
      {},
      { stop: async () => undefined, start: () => Promise.reject(failure) },
    );
    await shell.execute("restart 2");
    expect(rows()).toEqual([""]);
    view.close();
  });
});

describe("argument parsing", () => {
  it.each([
    ["put colour light green", "colour", "light green"],
    ['put colour "light green"', "colour", "light green"],
    ['put "my colour" light green', "my colour", "light green"],
    ["put 'my \"own\" colour' 'light green'", 'my "own" colour', "light green"],
    [`put it's green`, "it's", "green"],
  ])("splits %s into key and value", async (line, key, value) => {
    const kvPut = vi.fn(async (_input: unknown) => 1);
    const { shell, view } = open(80, { kvPut });
    await shell.execute(line);
    expect(kvPut.mock.calls[0]?.[0]).toEqual({
      key,
      value: new TextEncoder().encode(value),
    });
    view.close();
  });

  it.each(['put "my colour green', 'get "my colour', 'put "" green', 'get "my" colour'])(
    "prints the usage for %s",
    async (line) => {
      const { shell, rows, view } = open(80);
      await shell.execute(line);
      expect(rows().join("\n")).toContain(`Usage: ${line.slice(0, 3)} KEY`);
      view.close();
    },
  );
});

describe.each([40, 60, 80, 120])("in %i columns, the shell", (columns) => {
  it.each([
    ["help", {}],
    ["status", {}],
    ["bogus command with words", {}],
    ["put", {}],
    ["kill 9", {}],
    [`put ${"key".repeat(20)} value`, { kvPut: async () => 1 }],
    [`get ${"key".repeat(20)}`, { kvGet: async () => undefined }],
    ["get long", { kvGet: async () => ({ value: "some words, ".repeat(20) }) }],
    [
      "get failing",
      {
        kvGet: () => Promise.reject(new CoreError("OCTOPII_TOO_LARGE", "word ".repeat(40).trim())),
      },
    ],
  ])("fits the output of %s", async (line, client) => {
    const { shell, rows, view } = open(columns, client);
    await shell.execute(line);
    expect(rows().length).toBeGreaterThan(1);
    for (const row of rows()) expect(row.length, row).toBeLessThan(columns);
    view.close();
  });

  it.each([
    [
      "put colour green",
      failed,
      /The cluster did not complete the request within 10 s, and nothing was changed\. Check that a majority of its nodes are up\./,
    ],
    [
      "get colour",
      failed,
      /The cluster did not respond within 10 s\. Check that a majority of its nodes are up\./,
    ],
    [
      "del colour",
      unknown,
      /It is unknown whether "colour" was removed: .*\. Run "get colour" to check\./,
    ],
  ])("wraps the timeout error of %s", async (line, error, expected) => {
    const { shell, rows, view } = open(columns, {
      kvPut: () => Promise.reject(error),
      kvDelete: () => Promise.reject(error),
      kvGet: () => Promise.reject(error),
    });
    await shell.execute(line);
    const printed = rows().slice(0, -1);
    expect(printed.map((row) => row.trim()).join(" ")).toMatch(expected);
    for (const row of printed) {
      expect(row.length, row).toBeLessThan(columns);
      expect(row, "indented like the first line").toMatch(/^ {2}\S/);
    }
    view.close();
  });

  it("wraps events and messages", () => {
    const { view, reports, rows } = open(columns);
    view.update();
    reports[1] = {
      ...(reports[1] as NodeReport),
      state: "crashed",
      exitCause: "exit code 1",
      lastLogLine: "octopii: Node 2 stopped: why",
    };
    view.update();
    view.printMessage(
      " Data is in /some/rather/long/path; logs are in /some/rather/long/path/node-N/log.txt.",
    );
    for (const row of rows()) expect(row.length, row).toBeLessThan(columns);
    const [first = "", ...more] = rows();
    expect(first).toMatch(/^\d\d:\d\d:\d\d {2}node 2/);
    if (columns <= 80) expect(more[0]).toMatch(/^ {10}\S/);
    view.close();
  });
});

describe("a command that waits for the cluster", () => {
  it("is aborted on shutdown and reports an unknown outcome", async () => {
    const controller = new AbortController();
    const kvPut = (_: unknown, { signal }: { signal: AbortSignal }) =>
      new Promise((_resolve, reject) => {
        signal.addEventListener("abort", () => reject(signal.reason));
        controller.abort(new Error("stop"));
      });
    const printed: string[] = [];
    const output = {
      paint: plain,
      columns: () => 200,
      print: (lines: readonly string[]) => printed.push(...lines),
      status: () => undefined,
    };
    const shell = new Shell(
      {
        store: { commands: { kvPut } },
      } as unknown as DevCluster,
      output,
      () => undefined,
      controller.signal,
    );
    await shell.execute("put colour green");
    expect(printed).toEqual([
      '  "put" was aborted before the cluster responded; it may have been applied.',
    ]);
  });

  it("can be overtaken only by commands that do not need a quorum", () => {
    const passing = ["kill 1", " restart 2", "status", "help", "quit", "exit"];
    expect(passing.every((line) => Shell.isImmediate(line))).toBe(true);
    expect(
      ["put kill 1", "get status", "del quit", "killer 1", ""].some((line) =>
        Shell.isImmediate(line),
      ),
    ).toBe(false);
  });
});
