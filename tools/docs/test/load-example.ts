import { createTestDirectory } from "@octopii/test-helpers/temporary-directory";
import { expect } from "vitest";
import { readText } from "../../shared/files.ts";
import { parseCodeBlocks } from "../code-blocks.ts";
import { type Example, writeExamples } from "../example.ts";

/** Returns the first TypeScript block that contains `marker`, after edits to the page's text. */
export function loadExample(
  page: string,
  marker: string,
  edits: Record<string, string> = {},
): Example {
  let text = readText(page);
  for (const [from, to] of Object.entries(edits)) {
    expect(text).toContain(from);
    text = text.replaceAll(from, to);
  }
  const root = createTestDirectory();
  const examples = writeExamples(root, [parseCodeBlocks(page, text)]);
  const example = examples.find(({ block }) => block.code.includes(marker));
  if (example === undefined) throw new Error(`No TypeScript block in ${page} contains ${marker}.`);
  return example;
}
