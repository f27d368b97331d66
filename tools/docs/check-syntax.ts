import { spawnSync } from "node:child_process";
import { parseAllDocuments } from "yaml";
import { findProgram } from "../shared/find-program.ts";
import type { CodeBlock } from "./code-blocks.ts";

function checkWith(command: string, args: readonly string[], input: string): void {
  const { status, stderr, error } = spawnSync(command, args, { input, encoding: "utf8" });
  if (status !== 0) throw error ?? new Error(stderr.trim());
}

/** For each language other than TypeScript, a function that throws if a block does not parse. */
export const syntaxCheckers: Readonly<Record<string, (block: CodeBlock) => void>> = {
  js: ({ source }) => checkWith(process.execPath, ["--check", "--input-type=module"], source),
  json: ({ code }) => void JSON.parse(code),
  sh({ source }) {
    if (findProgram("bash") !== null) checkWith("bash", ["-n"], source);
    else console.error("Skipped the syntax check of a shell block: bash is not installed.");
  },
  yaml({ source }) {
    const [error] = parseAllDocuments(source).flatMap(({ errors }) => errors);
    if (error !== undefined) throw error;
  },
};
