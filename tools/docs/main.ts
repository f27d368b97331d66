/** `pnpm docs:check`: type-checks and runs the code blocks of Markdown files. */
import { existsSync, readFileSync } from "node:fs";
import { resolve } from "node:path";
import { exitWithUsageError, parseCommandLine } from "../shared/command-line.js";
import { listFiles } from "../shared/files.js";
import { repositoryRoot } from "../shared/root.js";
import { reportTally } from "../shared/tally.js";
import { checkPages } from "./check-pages.js";

const { values, positionals } = parseCommandLine(
  `Usage: pnpm docs:check [FILE...] [--json FILE]

Checks the code blocks of the named Markdown files, or of all of them, and runs the blocks that are
fenced as "ts run". tools/docs/README.md describes the conventions.

  --json FILE   write the counts to FILE

The last line is "N passed, N failed". The exit code is 0 if blocks were checked and none failed.`,
  { json: { type: "string" } },
  true,
);

const isHandwritten = (path: string) => path.endsWith(".md") && !path.endsWith(".api.md");
const paths = positionals.length > 0 ? positionals : listFiles(repositoryRoot, ".", isHandwritten);
const texts = paths.map((path) => {
  const file = resolve(repositoryRoot, path);
  if (!existsSync(file)) exitWithUsageError(`${file} does not exist.`);
  return [path, readFileSync(file, "utf8")] as const;
});

const { checked, problems } = await checkPages(Object.fromEntries(texts), 120_000);
for (const { block, line, message } of problems)
  console.error(`${block.page}:${line}: ${message.trimEnd().replaceAll("\n", "\n    ")}`);
const failed = new Set(problems.map(({ block }) => block));
reportTally(
  { passed: checked.filter((block) => !failed.has(block)).length, failed: failed.size },
  typeof values.json === "string" ? values.json : undefined,
  { failures: [...failed].map(({ page, line }) => `${page}:${line}`) },
);
