/** Runs the conformance suite and the cluster. Exits with 0 if both succeed. */
import { execFile } from "node:child_process";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";

const loader = import.meta.resolve("tsx");
const run = async (name: string, ...flags: string[]): Promise<string> => {
  const env = { ...process.env };
  // If this script runs inside Node's test runner, the child must still print a normal report.
  delete env.NODE_TEST_CONTEXT;
  const path = fileURLToPath(new URL(name, import.meta.url));
  const { stdout } = await promisify(execFile)(
    process.execPath,
    ["--import", loader, ...flags, path],
    { env, timeout: 120_000 },
  );
  process.stdout.write(stdout);
  return stdout;
};

const conformance = await run("./conformance.ts", "--test", "--test-reporter=tap");
if (!/^# pass [1-9]\d*$/m.test(conformance) || !/^# fail 0$/m.test(conformance))
  throw new Error("The transport failed the conformance suite.");
const cluster = await run("./main.ts");
for (const line of ["node 1 reads: green", "node 2 reads: green", "node 3 reads: green"]) {
  if (!cluster.split("\n").includes(line)) throw new Error(`Expected the output line "${line}".`);
}
if (!/^without node \d, node \d reads: blue$/m.test(cluster))
  throw new Error("The cluster did not continue without its leader.");
console.log("the transport passes the conformance suite and runs a cluster");
