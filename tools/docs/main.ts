/** `pnpm docs:check`: type-checks and runs the code blocks of Markdown files. */
import { execFileSync } from "node:child_process";
import { existsSync, readFileSync } from "node:fs";
import { resolve } from "node:path";
import { exitWithUsageError, parseCommandLine } from "../shared/command-line.ts";
import { isDocument, listFiles } from "../shared/files.ts";
import { repositoryRoot } from "../shared/root.ts";
import { reportTally } from "../shared/tally.ts";
import { checkPages } from "./check-pages.ts";

const { values, positionals } = parseCommandLine(
  `Usage: pnpm docs:check [FILE...] [--at COMMIT] [--json FILE]

Checks the code blocks of the named Markdown files, or of all of them, and runs the blocks that are
fenced as "ts run". tools/README.md describes the conventions.

  --at COMMIT   check that commit's pages against the current packages, to find what a change breaks
  --json FILE   write the counts to FILE

The last line is "N passed, N failed". The exit code is 0 if blocks were checked and none failed.`,
  { at: { type: "string" }, json: { type: "string" } },
  true,
);

const commit = typeof values.at === "string" ? values.at : undefined;
const runGit = (...args: string[]): string =>
  execFileSync("git", args, { cwd: repositoryRoot, encoding: "utf8", maxBuffer: Infinity });

function listPages(): string[] {
  if (commit === undefined) return listFiles(repositoryRoot, ".", isDocument);
  return runGit("ls-tree", "-r", "-z", "--name-only", commit).split("\0").filter(isDocument);
}

function readPage(path: string): string {
  if (commit !== undefined) return runGit("show", `${commit}:${path}`);
  const file = resolve(repositoryRoot, path);
  if (!existsSync(file)) exitWithUsageError(`${file} does not exist.`);
  return readFileSync(file, "utf8");
}

const paths = positionals.length > 0 ? positionals : listPages();
const texts = Object.fromEntries(paths.map((path) => [path, readPage(path)]));
// The pages of an earlier release may expect tsx, which resolves "./a.js" to a.ts.
const flags = commit === undefined ? [] : ["--import", import.meta.resolve("tsx")];
const { checked, problems } = await checkPages(texts, 120_000, flags);
for (const { block, line, message } of problems)
  console.error(`${block.page}:${line}: ${message.trimEnd().replaceAll("\n", "\n    ")}`);
const failed = new Set(problems.map(({ block }) => block));
reportTally(
  { passed: checked.filter((block) => !failed.has(block)).length, failed: failed.size },
  typeof values.json === "string" ? values.json : undefined,
  { failures: [...failed].map(({ page, line }) => `${page}:${line}`) },
);
