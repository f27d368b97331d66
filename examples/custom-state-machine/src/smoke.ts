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
  "node 1 added 10",
  "node 2 rejected: A constraint failed.",
  "node 3 added -3",
  ...[1, 2, 3].map((id) => `node ${id} holds [{"name":"Ada","balance":7}]`),
];
if (stdout.trim() !== expected.join("\n"))
  throw new Error(`Expected this output:\n${expected.join("\n")}`);
console.log("three replicas hold the same balance");
