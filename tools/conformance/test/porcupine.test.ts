import { mkdir, mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { afterEach, beforeEach, describe, expect, it } from "vitest";
import { run } from "../porcupine.js";
import { CountingReport } from "../report.js";

let dir = "";
beforeEach(async () => {
  dir = await mkdtemp(join(tmpdir(), "octopii-porcupine-"));
});
afterEach(() => rm(dir, { recursive: true, force: true }));

async function runCases(files: Readonly<Record<string, string>>) {
  for (const [path, text] of Object.entries(files)) {
    await mkdir(dirname(join(dir, path)), { recursive: true });
    await writeFile(join(dir, path), text);
  }
  const report = new CountingReport(() => undefined);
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
