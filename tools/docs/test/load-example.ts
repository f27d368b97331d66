import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished } from "vitest";
import { repositoryRoot } from "../../shared/root.js";
import { parseCodeBlocks } from "../code-blocks.js";
import { type Example, writeExamples } from "../example.js";

/** Returns the first TypeScript block that contains `marker`, after edits to the page's text. */
export function loadExample(
  page: string,
  marker: string,
  edits: Record<string, string> = {},
): Example {
  let text = readFileSync(join(repositoryRoot, page), "utf8");
  for (const [from, to] of Object.entries(edits)) {
    expect(text).toContain(from);
    text = text.replaceAll(from, to);
  }
  const root = mkdtempSync(join(tmpdir(), "octopii-docs-"));
  onTestFinished(() => rmSync(root, { recursive: true, force: true }));
  const examples = writeExamples(root, [parseCodeBlocks(page, text)]);
  const example = examples.find(({ block }) => block.code.includes(marker));
  if (example === undefined) throw new Error(`No TypeScript block in ${page} contains ${marker}.`);
  return example;
}
