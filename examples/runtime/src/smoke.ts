/** Runs the example. Exits with 0 if it prints the expected output and terminates. */
import { execFile } from "node:child_process";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";

const main = fileURLToPath(new URL("./main.ts", import.meta.url));
const { stdout } = await promisify(execFile)(
  process.execPath,
  ["--import", import.meta.resolve("tsx"), main],
  { timeout: 60_000 },
);
process.stdout.write(stdout);
const expected = [
  "63951 primes below 800000; heartbeat kept running: true",
  "the endless call was aborted: Error: too long",
  "10 of 11 calls accepted",
  "printer failed: Error: out of ink",
  "joined: Error: out of ink",
  "last work: saved, heartbeat: cancelled, abandoned: 0",
];
for (const line of expected)
  if (!stdout.split("\n").includes(line)) throw new Error(`Expected the output line "${line}".`);
console.log("tasks, worker threads and shutdown worked as expected");
