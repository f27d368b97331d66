import { join } from "node:path";
import { exitWithUsageError, parseCommandLine } from "../shared/command-line.ts";
import { reportTally } from "../shared/tally.ts";
import { Report } from "./report.ts";

/** Replays one project's test data from `dir`. */
interface Suite {
  run(dir: string, report: Report): Promise<void>;
  /** Replaces the expected output with the current output. Only for our own data. */
  rewrite?(dir: string): Promise<void>;
}

const suites: Readonly<Record<string, () => Promise<Suite>>> = {
  "etcd-raft": () => import("./etcd-raft.ts"),
  octopii: () => import("./octopii.ts"),
  porcupine: () => import("./porcupine.ts"),
};

const help = `Usage: pnpm conformance SUITE [DIR] [--json FILE]

Replays the test data of other projects or our own scenarios.

Suites:
  etcd-raft DIR  a checkout of etcd-io/raft, or a folder with quorum/, confchange/ and interaction/
  octopii [DIR]  our Raft scenarios in etcd's format (default: tools/conformance/scenarios)
  porcupine DIR  a checkout of anishathalye/porcupine, or a folder with its test data

Options:
  --json FILE    also write { passed, failed, suite, failures, notes } to FILE
  --rewrite      octopii only: update the expected output first; review every changed line
  --help         print this help

The last line of output is "N passed, N failed".
Exit code: 0 if cases ran and all passed, 1 otherwise, 2 for an invalid command line.`;

const { values, positionals } = parseCommandLine(
  help,
  {
    json: { type: "string" },
    rewrite: { type: "boolean" },
  },
  true,
);
const [suite = "", ...operands] = positionals;
const report = new Report((text) => process.stderr.write(`${text}\n`));

async function replay([given = "", ...rest]: readonly string[]): Promise<void> {
  const dir = given === "" && suite === "octopii" ? join(import.meta.dirname, "scenarios") : given;
  const load = Object.hasOwn(suites, suite) ? suites[suite] : undefined;
  if (load === undefined)
    exitWithUsageError(`Specify a suite: ${Object.keys(suites).join(" or ")}.`);
  if (dir === "" || rest.length > 0) exitWithUsageError("Specify exactly one data directory.");
  const { run, rewrite } = await load();
  if (values.rewrite === true) {
    if (rewrite === undefined) exitWithUsageError(`--rewrite does not support the ${suite} suite.`);
    await rewrite(dir);
  }
  await run(dir, report);
  const { passed, failed } = report.summary();
  if (passed + failed === 0) report.note(`No cases found in ${dir}.`);
}

try {
  await replay(operands);
} catch (error) {
  report.failed(suite, error instanceof Error ? (error.stack ?? error.message) : String(error));
}
const { passed, failed, ...details } = report.summary();
reportTally({ passed, failed }, typeof values.json === "string" ? values.json : undefined, {
  suite,
  ...details,
});
