import type { SchemaCheck } from "@octopii/store/admin";
import type { Command } from "commander";
import { addClusterOptions, withCluster } from "../client/cluster-command.ts";
import { integerParser, parsePath, parseSeconds } from "../command/argument-parsers.ts";
import { type Invocation, toAction } from "../command/command.ts";
import { showValue } from "../data/json.ts";
import { describeError, inputError } from "../errors.ts";
import { withProgress } from "../lane/progress.ts";
import { escapeText } from "../terminal/text.ts";
import { acceptFindings, formatCheck } from "./format-check.ts";
import { runCheck } from "./run-check.ts";

const help = `
Migrates a temporary copy of the data, and lists what the deploy would do to its
indexes, rows, expiries, jobs and timers. It runs no job or timer. A cluster is
copied with a backup, which needs the admin role and room in TMPDIR.

Examples:
  octopii schema check src/store.ts
  octopii schema check dist/store.js --backup today.backup --accept ttl:sessions

Exit codes: 0 safe; 1 the deploy would do harm; 2 the check could not run.`;

interface CheckFlags {
  readonly export?: string;
  readonly backup?: string;
  readonly accept?: string[];
  readonly maxMigration: number;
  readonly maxEntryBytes?: number;
}

export function addSchemaCommand(program: Command): void {
  const schema = program.command("schema");
  addClusterOptions(schema.command("check"))
    .description("Report what deploying a definition would do, and change nothing")
    .argument("<module>", "TypeScript or JavaScript that exports the definition", parsePath)
    .option("--export <name>", "the export to check, if there are several")
    .option("--backup <file>", "compare with a backup instead of a cluster", parsePath)
    .option("--accept <names...>", "exit with 0 despite the findings with these names")
    .option("--max-migration <seconds>", "a longer one is harm", parseSeconds, 600)
    .option("--max-entry-bytes <bytes>", "if the nodes set maxEntryBytes", integerParser(1_024))
    .addHelpText("after", help)
    .action(toAction(check));
}

/** @returns The exit code. */
async function check(invocation: Invocation, module: string, flags: CheckFlags): Promise<number> {
  const report = acceptFindings(await checkModule(invocation, module, flags), flags.accept ?? []);
  invocation.io.stdout.write(
    `${invocation.json ? showValue(report) : formatCheck(report).join("\n")}\n`,
  );
  return report.isSafe ? 0 : 1;
}

/** @throws `OCTOPII_CLI_INVALID_INPUT` for every failure, so that exit code 1 always means harm. */
async function checkModule(
  invocation: Invocation,
  module: string,
  flags: CheckFlags,
): Promise<SchemaCheck> {
  const { export: exportName, backup, maxMigration, maxEntryBytes } = flags;
  const limits = { maxMigrationMs: maxMigration * 1_000, maxEntryBytes };
  return withProgress(invocation.io, "It was interrupted.", async (progress, signal) => {
    const takeBackup = (path: string) =>
      withCluster(invocation, ({ client }) =>
        client.backup(path, {
          signal,
          files: false,
          onProgress: (done) => progress.update("Copying", done),
        }),
      );
    try {
      const target = { module, exportName, limits, backup: backup ?? takeBackup };
      return await runCheck(target, signal, (line) => progress.printLine(escapeText(line)));
    } catch (cause) {
      const message = `Cannot check ${module}: ${describeError(signal.aborted ? signal.reason : cause)}`;
      throw inputError(message, { cause });
    }
  });
}
