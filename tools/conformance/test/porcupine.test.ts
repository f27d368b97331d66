import { createTestDirectory } from "@octopii/test-helpers/temporary-directory";
import { describe, expect, it } from "vitest";
import { run } from "../porcupine.ts";
import { parseEdn } from "../porcupine-edn.ts";
import { parseEtcdLog, parseKeyValueLog } from "../porcupine-histories.ts";
import { Report } from "../report.ts";

async function runCases(files: Readonly<Record<string, string>>) {
  const dir = createTestDirectory(files);
  const report = new Report(() => undefined);
  await run(dir, report);
  return report.summary();
}

const etcd = (...events: string[]) =>
  events.map((event) => `INFO  jepsen.util - ${event.replaceAll(" ", "\t")}\n`).join("");
const valid = etcd("0 :invoke :write 1", "0 :ok :write 1", "1 :invoke :read nil", "1 :ok :read 1");
const stale = etcd(
  "0 :invoke :write 1",
  "0 :ok :write 1",
  "1 :invoke :read nil",
  "1 :ok :read nil",
);
const createKeyValueLog = (value: string) =>
  '{:process 0, :type :invoke, :f :put, :key "k", :value "a b"}\n{:process 0, :type :ok, :f :put, :key "k", :value "a b"}\n' +
  `{:process 0, :type :invoke, :f :get, :key "k", :value nil}\n{:process 0, :type :ok, :f :get, :key "k", :value "${value}"}\n`;

describe("the Porcupine runner", () => {
  it("passes histories that match their expected verdicts", async () => {
    const summary = await runCases({
      "jepsen-etcd/a.log": valid,
      "jepsen-etcd/b.log": stale,
      "jepsen-etcd/expected.json": '{"linearizable":{"a.log":true,"b.log":false}}',
      "kv/c1-ok.txt": createKeyValueLog("a b"),
      "kv/c1-bad.txt": createKeyValueLog("a"),
    });
    expect(summary).toMatchObject({ passed: 4, failed: 0, notes: [] });
  });

  it("passes an empty history, and one whose process continues after a failed read", async () => {
    const summary = await runCases({
      "jepsen-etcd/a.log": "",
      "jepsen-etcd/b.log": etcd("1 :invoke :read nil", "1 :fail :read :timed-out") + valid,
      "jepsen-etcd/expected.json": '{"linearizable":{"a.log":true,"b.log":true}}',
      "kv/empty-ok.txt": "\n",
    });
    expect(summary).toMatchObject({ passed: 3, failed: 0 });
  });

  it("reports the file and reason for a wrong verdict", async () => {
    const summary = await runCases({
      "jepsen-etcd/a.log": stale,
      "jepsen-etcd/b.log": valid,
      "jepsen-etcd/expected.json":
        '{"linearizable":{"a.log":true,"b.log":false,"missing.log":true}}',
      "kv/c1-ok.txt": createKeyValueLog("a"),
      "kv/other.txt": createKeyValueLog("a"),
    });
    expect(summary.passed).toBe(0);
    expect(summary.failures.map(({ name }) => name).sort()).toEqual([
      "etcd/a.log",
      "etcd/b.log",
      "etcd/missing.log",
      "kv/c1-ok.txt",
      "kv/other.txt",
    ]);
    expect(summary.failures.find(({ name }) => name === "etcd/a.log")?.message).toMatch(
      /expected linearizable, found violation.*\n.*read -> null/,
    );
  });

  it("only counts etcd histories that have no expected verdict", async () => {
    const summary = await runCases({
      "test_data/jepsen/a.log": valid,
      "test_data/jepsen/b.log": stale,
      "test_data/kv/c1-ok.txt": createKeyValueLog("a b"),
    });
    expect(summary).toMatchObject({ passed: 1, failed: 0 });
    expect(summary.notes).toEqual([
      expect.stringMatching(
        /^2 etcd histories have no expected verdict.*1 linearizable, 1 not, 0 unknown/,
      ),
    ]);
  });

  it("fails on unreadable files instead of skipping them", async () => {
    const summary = await runCases({
      "jepsen-etcd/empty.log": "nothing here\n",
      "jepsen-etcd/odd.log": "INFO  jepsen.util - 0\t:invoke\t:swap\t1\n",
      "jepsen-etcd/expected.json": '{"linearizable":{"empty.log":true,"odd.log":1}}',
      "kv/x-ok.txt": '{:process 0 :type :ok :f :get :key "k" :value ""}\n',
    });
    expect(summary.passed).toBe(0);
    expect(summary.failures.map(({ name }) => name)).toEqual([
      "etcd/expected.json",
      "etcd/empty.log",
      "etcd/odd.log",
      "kv/x-ok.txt",
    ]);
    expect((await runCases({})).failed).toBeGreaterThan(0);
  });

  it("fails on a folder without known test data", async () => {
    expect(await runCases({ "readme.txt": "" })).toMatchObject({ passed: 0, failed: 1 });
  });
});

describe("history parsers", () => {
  it("treats a write timeout as unknown, a failed cas as a result and a failed read as failed", () => {
    const events = parseEtcdLog(
      etcd(
        "0 :invoke :cas [1 2]",
        "0 :fail :cas [1 2]",
        "1 :invoke :write 3",
        "1 :info :write :timed-out",
        "2 :invoke :read nil",
        "2 :fail :read :timed-out",
      ),
    );
    expect(events.map(({ type, output }) => [type, output])).toEqual([
      ["invoke", undefined],
      ["ok", { kind: "cas", swapped: false }],
      ["invoke", undefined],
      ["info", undefined],
      ["invoke", undefined],
      ["fail", undefined],
    ]);
  });

  it("reports the line number of a syntax error", () => {
    expect(() => parseEtcdLog(`${valid}INFO  jepsen.util - 3\t:ok\t:read\t1\n`)).toThrow(
      /Line 5 completes an operation that was not invoked/,
    );
    expect(() => parseEtcdLog("INFO  jepsen.util - 3 :nemesis :start 1 2\n")).toThrow(/Line 1/);
    expect(() => parseKeyValueLog('{:process 0, :type :invoke, :f :pop, :key "k"}')).toThrow(
      /Line 1 calls pop/,
    );
  });

  it("parses valid EDN and rejects invalid EDN", () => {
    expect(parseEdn(':a nil -1.5 "q\\"" [1 [2]] {:k true}')).toEqual([
      { keyword: "a" },
      null,
      -1.5,
      'q"',
      [1, [2]],
      new Map([["k", true]]),
    ]);
    for (const bad of ["[1", "]", '"open', "{:k}", "{1 2}", "word", "[".repeat(40)])
      expect(() => parseEdn(bad), bad).toThrow(SyntaxError);
  });
});
