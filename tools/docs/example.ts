import { symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { writeFiles } from "../shared/files.ts";
import { repositoryRoot } from "../shared/root.ts";
import type { CodeBlock } from "./code-blocks.ts";

/** A TypeScript block, written to its own directory with the named blocks that precede it. */
export interface Example {
  readonly block: CodeBlock;
  readonly directory: string;
  /** The block's file, relative to `directory`. */
  readonly file: string;
  readonly expectedOutput: string | undefined;
}

/**
 * Writes the TypeScript blocks of the pages below the empty directory `root`. `inherited` has, for
 * each page, the blocks of another page that it may import.
 */
export function writeExamples(
  root: string,
  pages: readonly (readonly CodeBlock[])[],
  inherited: readonly (readonly CodeBlock[])[] = [],
): Example[] {
  symlinkSync(join(repositoryRoot, "docs/node_modules"), join(root, "node_modules"));
  writeFileSync(join(root, "package.json"), '{ "type": "module" }');
  const examples: Example[] = [];
  for (const [page, blocks] of pages.entries()) {
    const named = new Map<string, string>();
    for (const { name, source } of inherited[page] ?? [])
      if (name !== undefined) named.set(name, source);
    for (const [index, block] of blocks.entries()) {
      if (block.name !== undefined) named.set(block.name, block.source);
      if (block.language !== "ts" || block.flags.includes("installed")) continue;
      const directory = join(root, String(examples.length));
      const file = block.name ?? "unnamed-block.ts";
      writeFiles(directory, new Map(named).set(file, block.source));
      const next = blocks[index + 1];
      const expectedOutput = next?.flags.includes("output") ? next.code : undefined;
      examples.push({ block, directory, file, expectedOutput });
    }
  }
  return examples;
}
