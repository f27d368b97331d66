import { strictEqual } from "node:assert";
import { execFile } from "node:child_process";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { promisify } from "node:util";
import { getProfileFlags } from "../cluster/probed-member.ts";
import {
  callForAll,
  callRows,
  createUser,
  type JobContext,
  measureCpuMs,
  type Times,
} from "./job.ts";
import { openFilledSqlite, startFilledUsers, startUsers } from "./users.ts";

/** The number of rows in each batch of `octopii data import`. */
const importRows = 500;

/** Returns the CPU time of the children that have exited. Linux counts it in units of 10 ms. */
function readChildCpuMs(): number {
  const fields = readFileSync("/proc/self/stat", "utf8").split(") ")[1]?.split(" ") ?? [];
  return 10 * (Number(fields[13]) + Number(fields[14]));
}

/** Runs `octopii data`, and returns its CPU time, including its start, plus that of the node. */
async function measureCli({ checkout, directory }: JobContext, args: string[]): Promise<number> {
  const main = join(checkout, "packages/extensions/cli/dist/main.js");
  const command = [main, "data", ...args, "--directory", join(directory, "node")];
  const flags = getProfileFlags(`cli-${args[0]}`);
  const beforeMs = readChildCpuMs();
  const run = () => promisify(execFile)(process.execPath, [...flags, ...command]);
  const nodeMs = await measureCpuMs(run);
  return nodeMs + readChildCpuMs() - beforeMs;
}

const readLines = (file: string): string[] => readFileSync(file, "utf8").trimEnd().split("\n");

/** Imports JSON Lines, beside a program that passes the same file to a command in batches. */
export async function importUsers(context: JobContext): Promise<Times> {
  const { directory, rowCount } = context;
  const file = join(directory, "users.jsonl");
  const lines = Array.from({ length: rowCount }, (_, id) => JSON.stringify(createUser(id)));
  writeFileSync(file, `${lines.join("\n")}\n`);
  await using node = await startUsers(context);
  const ourMs = await measureCli(context, ["import", file, "--table", "imported", "--key", "id"]);
  const peerMs = await measureCpuMs(async () => {
    const users = readLines(file).map((line) => JSON.parse(line));
    for (let at = 0; at < rowCount; at += importRows)
      await node.commands.add(users.slice(at, at + importRows));
  });
  return [ourMs, peerMs];
}

/** Exports a running store, beside a program that writes SQLite's rows as JSON Lines. */
export async function exportUsers(context: JobContext): Promise<Times> {
  const file = join(context.directory, "users.jsonl");
  await using _node = await startFilledUsers(context);
  using db = openFilledSqlite(context);
  const ourMs = await measureCli(context, ["export", file]);
  // An export also has a header and an end mark.
  strictEqual(readLines(file).length, context.rowCount + 2);
  const peerMs = await measureCpuMs(() => {
    let text = "";
    for (const value of db.prepare("select * from users").iterate())
      text += `${JSON.stringify({ table: "users", key: value.id, value, expiresAt: null })}\n`;
    writeFileSync(`${file}.sqlite`, text, { flush: true });
  });
  return [ourMs, peerMs];
}

export async function buildIndex(context: JobContext): Promise<Times> {
  const { rowCount } = context;
  await (await startFilledUsers(context)).close();
  using db = openFilledSqlite(context);
  await using node = await startUsers(context, true);
  const { state, scannedRows } = await node.queries.getIndexStatus();
  strictEqual(state, "building");
  const restMs = await measureCpuMs(async () => {
    while ((await node.queries.getIndexStatus()).state === "building") await sleep(100);
  });
  strictEqual((await node.queries.getIndexStatus()).state, "ready");
  return [
    // The build has begun while the node started, so this scales the time to all rows.
    (restMs * rowCount) / (rowCount - scannedRows),
    await measureCpuMs(() => db.exec("create index email on users (email)")),
  ];
}

/** Reads all rows, in calls of 1,000. */
export async function returnUsers(context: JobContext): Promise<Times> {
  await using node = await startFilledUsers(context);
  using db = openFilledSqlite(context);
  const select = db.prepare(`select * from users where id >= ? order by id limit ${callRows}`);
  const measure = (list: (from: number) => readonly unknown[] | Promise<readonly unknown[]>) =>
    measureCpuMs(() =>
      callForAll(context.rowCount, async (from) =>
        strictEqual((await list(from)).length, callRows),
      ),
    );
  return [
    await measure((from) => node.queries.list(from)),
    await measure((from) => select.all(from)),
  ];
}

/** Changes one field of all rows, by their keys, in transactions of 1,000. */
export async function updateUsers(context: JobContext): Promise<Times> {
  await using node = await startFilledUsers(context);
  using db = openFilledSqlite(context);
  const update = db.prepare("update users set score = ? where id = ?");
  const setScores = (from: number): void => {
    db.exec("begin");
    for (let id = from; id < from + callRows; id++) update.run(from + 100, id);
    db.exec("commit");
  };
  return [
    await measureCpuMs(() => callForAll(context.rowCount, (from) => node.commands.setScores(from))),
    await measureCpuMs(() => callForAll(context.rowCount, setScores)),
  ];
}
