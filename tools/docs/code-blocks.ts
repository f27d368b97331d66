import { readText } from "../shared/files.ts";

/** A fenced code block of a Markdown file. tools/README.md describes the conventions. */
export interface CodeBlock {
  /** The path of the Markdown file. */
  readonly page: string;
  /** The one-based line of the opening fence. */
  readonly line: number;
  readonly language: string;
  /** The words after the language, such as `run`. */
  readonly flags: readonly string[];
  readonly code: string;
  /** The prelude and the code, padded so that each line has its number in the Markdown file. */
  readonly source: string;
  /** The file name in the comment on the first line. */
  readonly name: string | undefined;
}

/** A defect in a code block. `line` is a line of the block's Markdown file. */
export interface Problem {
  readonly block: CodeBlock;
  readonly line: number;
  readonly message: string;
}

const aliases: Readonly<Record<string, string>> = {
  typescript: "ts",
  javascript: "js",
  bash: "sh",
  shell: "sh",
  yml: "yaml",
};
const fence =
  /(?:^ *<!-- prelude\n(?<prelude>(?:(?!-->)[\s\S])*)-->(?<gap>\s*\n))?^(?<indent> *)(?<mark>`{3,}|~{3,})(?<info>[^`\n]*)\n(?<body>[\s\S]*?)^ *\k<mark> *$/gm;
const fileName = /^\/\/ ((?:[\w-]+\/)*[\w.-]+\.m?[jt]s)\n/;

const countLines = (text: string): number => text.split("\n").length - 1;

/** Returns the fenced code blocks of a Markdown file, or of another text for it, in order. */
export function parseCodeBlocks(page: string, text = readText(page)): CodeBlock[] {
  return [...text.matchAll(fence)].map((match) => {
    const { prelude, gap = "", indent = "", info = "", body = "" } = match.groups ?? {};
    const [language = "", ...flags] = info.trim().split(/\s+/);
    const code = body.replace(new RegExp(`^ {0,${indent.length}}`, "gm"), "");
    const padding = "\n".repeat(countLines(text.slice(0, match.index)) + 1);
    const header = prelude === undefined ? padding : `${padding}${prelude}${gap}\n`;
    return {
      page,
      line: countLines(header),
      language: aliases[language] ?? language,
      flags,
      code,
      source: header + code,
      name: fileName.exec(code)?.[1],
    };
  });
}
