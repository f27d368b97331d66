import { existsSync } from "node:fs";
import { readdir, readFile } from "node:fs/promises";
import { join } from "node:path";
import {
  checkEvents,
  type LinearizabilityResult,
} from "../../packages/testkit/simulator/src/linearizability/check.ts";
import { appendMapModel } from "../../packages/testkit/simulator/src/linearizability/models/append-map.ts";
import { registerModel } from "../../packages/testkit/simulator/src/linearizability/models/register.ts";
import { parseEtcdLog, parseKeyValueLog } from "./porcupine-histories.ts";
import type { Report } from "./report.ts";

/** The limits are high because some upstream histories have 50 clients. */
const limits = { maxStepsPerPartition: 100_000_000, maxCacheBytes: 1024 * 1024 * 1024 };

type Result = LinearizabilityResult<unknown, unknown, unknown>;

/**
 * Checks recorded histories against their expected verdicts. `dir` is a checkout of Porcupine, its
 * `test_data`, or a folder with `jepsen-etcd/*.log`, `jepsen-etcd/expected.json`, `kv/*-ok.txt` and
 * `kv/*-bad.txt`.
 */
export async function run(dir: string, report: Report): Promise<void> {
  const etcd = firstExisting(dir, ["jepsen-etcd", "jepsen", "test_data/jepsen"]);
  const keyValue = firstExisting(dir, ["kv", "test_data/kv"]);
  if (etcd === undefined && keyValue === undefined) {
    report.failed(
      "porcupine",
      `${dir} contains no jepsen-etcd, jepsen, kv or test_data folder. Pass a checkout of Porcupine or its test data.`,
    );
    return;
  }
  if (etcd !== undefined) await checkEtcd(etcd, report);
  if (keyValue !== undefined) await checkKeyValue(keyValue, report);
}

async function checkEtcd(folder: string, report: Report): Promise<void> {
  const files = await listFiles(folder, ".log");
  const expected = await readExpectedVerdicts(folder).catch((error: unknown) => {
    report.failed("etcd/expected.json", error instanceof Error ? error.message : String(error));
    return new Map<string, boolean>();
  });
  for (const name of expected.keys()) {
    if (!files.includes(name))
      report.failed(`etcd/${name}`, "has an expected verdict but no file.");
  }
  const unlisted: Result["verdict"][] = [];
  for (const name of files) {
    const check = (text: string): Result =>
      checkEvents(registerModel(), parseEtcdLog(text), limits);
    const verdict = expected.get(name);
    const result = await checkFile(join(folder, name), `etcd/${name}`, check, verdict, report);
    if (verdict === undefined && result !== undefined) unlisted.push(result.verdict);
  }
  if (files.length === 0) report.failed("etcd", `${folder} contains no .log files.`);
  if (unlisted.length > 0) {
    const count = (verdict: Result["verdict"]): number =>
      unlisted.filter((each) => each === verdict).length;
    report.note(
      `${unlisted.length} etcd histories have no expected verdict and are only counted: ` +
        `${count("linearizable")} linearizable, ${count("violation")} not, ${count("unknown")} unknown.`,
    );
  }
}

async function checkKeyValue(folder: string, report: Report): Promise<void> {
  const files = await listFiles(folder, ".txt");
  if (files.length === 0) report.failed("kv", `${folder} contains no .txt files.`);
  for (const name of files) {
    const verdict = /-(ok|bad)\.txt$/.exec(name)?.[1];
    if (verdict === undefined)
      report.failed(`kv/${name}`, "must end in -ok.txt or -bad.txt to state its expected verdict.");
    else
      await checkFile(
        join(folder, name),
        `kv/${name}`,
        (text) => checkEvents(appendMapModel(), parseKeyValueLog(text), limits),
        verdict === "ok",
        report,
      );
  }
}

/** @returns the result, or undefined after reporting that the file could not be checked. */
async function checkFile(
  path: string,
  name: string,
  check: (text: string) => Result,
  linearizable: boolean | undefined,
  report: Report,
): Promise<Result | undefined> {
  try {
    const result = check(await readFile(path, "utf8"));
    if (linearizable === undefined) return result;
    const expected = linearizable ? "linearizable" : "violation";
    if (result.verdict === expected) report.passed();
    else
      report.failed(
        name,
        `expected ${expected}, found ${result.verdict}.${result.verdict === "violation" ? `\n${result.explanation}` : ""}`,
      );
    return result;
  } catch (error) {
    report.failed(name, error instanceof Error ? error.message : String(error));
    return undefined;
  }
}

async function readExpectedVerdicts(folder: string): Promise<ReadonlyMap<string, boolean>> {
  const path = join(folder, "expected.json");
  if (!existsSync(path)) return new Map();
  const content = JSON.parse(await readFile(path, "utf8")) as { linearizable?: unknown };
  if (typeof content.linearizable !== "object" || content.linearizable === null) {
    throw new TypeError(`${path} lacks "linearizable", a map from file name to verdict.`);
  }
  const verdicts = new Map<string, boolean>();
  for (const [name, verdict] of Object.entries(content.linearizable)) {
    if (typeof verdict !== "boolean")
      throw new TypeError(`${path}: the verdict of ${name} must be true or false.`);
    verdicts.set(name, verdict);
  }
  return verdicts;
}

async function listFiles(folder: string, extension: string): Promise<string[]> {
  return (await readdir(folder)).filter((name) => name.endsWith(extension)).sort();
}

function firstExisting(dir: string, names: readonly string[]): string | undefined {
  return names.map((name) => join(dir, name)).find((path) => existsSync(path));
}
