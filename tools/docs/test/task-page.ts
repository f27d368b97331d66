import { readdirSync } from "node:fs";
import { basename, join } from "node:path";
import { expect } from "vitest";
import { toAnchor } from "../../lint/documents.ts";
import { readText } from "../../shared/files.ts";
import { repositoryRoot } from "../../shared/root.ts";
import { parseCodeBlocks } from "../code-blocks.ts";

const listCodeSpans = (text: string): string[] =>
  [...text.matchAll(/`([^`\n]+)`/g)].map(([, code = ""]) => code);

/** Returns the sections of docs/operate, by names such as `backup#restore`. */
export function readSections(): Map<string, string> {
  const sections = new Map<string, string>();
  for (const file of readdirSync(join(repositoryRoot, "docs/operate"))) {
    const [, ...texts] = readText(`docs/operate/${file}`).split(/^(?=## )/m);
    for (const text of texts) {
      const anchor = toAnchor(text.slice("## ".length, text.indexOf("\n")));
      sections.set(`${basename(file, ".md")}#${anchor}`, text);
    }
  }
  return sections;
}

/** The commands of a section from {@link readSections}. */
export class TaskPage {
  readonly text: string;
  /** The blocks that a test must still run. */
  readonly unused: Set<string>;
  readonly #blocks: readonly string[];

  constructor(name: string) {
    this.text = readSections().get(name) ?? expect.fail(`docs/operate has no section ${name}.`);
    const [runHere = ""] = this.text.split(/<!-- (?:tested in|not run)/);
    const required = parseCodeBlocks(name, runHere).filter(({ language }) => language === "sh");
    this.#blocks = parseCodeBlocks(name, this.text).map(({ code }) => code);
    this.unused = new Set(required.map(({ code }) => code));
  }

  /** Returns the code block that contains `phrase`. */
  block(phrase: string): string {
    const code = selectOne(this.#blocks, phrase);
    this.unused.delete(code);
    return code;
  }

  /** Returns the code within a sentence or a table that contains `phrase`. */
  span(phrase: string): string {
    return selectOne(listCodeSpans(this.text), phrase);
  }
}

function selectOne(codes: readonly string[], phrase: string): string {
  const found = [...new Set(codes)].filter((code) => code.includes(phrase));
  expect(found, `the page's code with "${phrase}"`).toHaveLength(1);
  return found[0] as string;
}
