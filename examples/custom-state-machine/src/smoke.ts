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
  "node 1 sold seat 1 to Ada",
  "node 2 sold seat 2 to Grace",
  "node 3 rejected: Ada has a seat already.",
  "node 1 sold seat 3 to Barbara",
  "node 2 rejected: Sold out: Linus gets no seat.",
  ...[1, 2, 3].map((id) => `node ${id} holds ["Ada","Grace","Barbara"]`),
];
if (stdout.trim() !== expected.join("\n"))
  throw new Error(`Expected this output:\n${expected.join("\n")}`);
console.log("three replicas sold the same seats to the same people");
