/** Runs the example in a temporary directory, kills it, and starts it again. */
import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { fileURLToPath } from "node:url";

const cwd = mkdtempSync(join(tmpdir(), "octopii-example-"));
// The development certificates go to the home directory.
const env = { ...process.env, HOME: cwd, USERPROFILE: cwd, OCTOPII_LISTEN_ADDRESS: "127.0.0.1:0" };
const main = fileURLToPath(new URL("./main.ts", import.meta.url));
/** A job may run again after the crash, and then prints the same line. */
const reports = new Set<string>();

async function runUntil(count: number): Promise<void> {
  const args = ["--import", import.meta.resolve("tsx"), main];
  const child = spawn(process.execPath, args, {
    cwd,
    env,
    stdio: ["ignore", "pipe", "inherit"],
    timeout: 50_000,
  });
  const closed = once(child, "close");
  for await (const line of createInterface(child.stdout)) {
    reports.add(line);
    if (reports.size >= count) child.kill("SIGKILL");
  }
  await closed;
  assert.ok(reports.size >= count, `The node exited after ${reports.size} reports.`);
}

try {
  await runUntil(1);
  await runUntil(reports.size + 2);
} finally {
  rmSync(cwd, { recursive: true, force: true });
}
// If no second is skipped or repeated, all reports count from the same time.
const origins = [...reports].map((line) => {
  const words = line.split(" "); // "report NUMBER for TIME"
  const number = Number(words[1]);
  const scheduledAt = Date.parse(words[3] ?? "");
  return scheduledAt - 1_000 * number;
});
assert.deepEqual(
  origins.filter((origin) => origin - (origins[0] ?? 0) !== 0),
  [],
);
console.log(`${[...reports].join("\n")}\neach second was committed once`);
