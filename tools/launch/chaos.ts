/** `pnpm chaos`: builds the packages and runs the fault injection test in tools/chaos. */
import { spawnSync } from "node:child_process";
import { randomInt } from "node:crypto";
import { existsSync } from "node:fs";
import { join, resolve } from "node:path";
import { buildJavaScript } from "../build/build-javascript.ts";
import { createChaosCommand } from "../chaos/command.ts";
import { exitWithUsageError, parseCommandLine } from "../shared/command-line.ts";
import { repositoryRoot } from "../shared/root.ts";

const { values } = parseCommandLine(
  `Usage: pnpm chaos [--typed] [--minutes M] [--seed X] [--stale-reads]
                  [--blind-retries] [--directory DIR]

Runs five node processes with concurrent clients under faults. Checks
linearizability, locks, watches, store time, cron, migrations and recovery.
Partitions, packet loss and full disks need Linux and root, and are skipped
otherwise.

  --typed           run a typed machine instead of a store, and check
                    linearizability, exactly-once, migrations and recovery
  --minutes M       how long to inject faults; each occurs at least once
                    (default: 1)
  --seed X          selects the faults; the timing is not reproducible
  --stale-reads     read without consulting the leader, which must fail the run
  --blind-retries   with --typed: retry without "again", which must fail the run
  --directory DIR   a new directory for history.jsonl and the nodes' logs
                    (default: in .cache/chaos)

The last line is the verdict. The exit code is 0 if every check passed, 1 if one
failed, and 2 for invalid arguments.`,
  {
    typed: { type: "boolean" },
    "blind-retries": { type: "boolean" },
    minutes: { type: "string" },
    seed: { type: "string" },
    "stale-reads": { type: "boolean" },
    directory: { type: "string" },
  },
);

const minutes = Number(values.minutes ?? 1);
if (!Number.isFinite(minutes) || minutes <= 0)
  exitWithUsageError(`--minutes must be a positive number, but got "${values.minutes}".`);
const isTyped = values.typed === true;
const hasBlindRetries = values["blind-retries"] === true;
if (hasBlindRetries && !isTyped) exitWithUsageError("--blind-retries needs --typed.");
const directory =
  typeof values.directory === "string"
    ? resolve(process.env.INIT_CWD ?? ".", values.directory)
    : join(repositoryRoot, ".cache/chaos", new Date().toISOString().replaceAll(":", "-"));
if (existsSync(directory)) exitWithUsageError(`${directory} exists. Choose a new directory.`);

await buildJavaScript();
const [program, args] = createChaosCommand({
  minutes,
  seed: String(values.seed ?? randomInt(2 ** 32)),
  isTyped,
  hasBlindRetries,
  hasStaleReads: values["stale-reads"] === true,
  directory,
});
process.exitCode = spawnSync(program, args, { cwd: repositoryRoot, stdio: "inherit" }).status ?? 1;
