/** Limits the width of comments and Markdown prose, neither of which Biome wraps. */
import type ts from "typescript";
import type { Finding } from "./finding.js";
import { isTableRow, listProseLines, maxLineColumns } from "./markdown.js";
import { listComments } from "./syntax.js";

/** Links and code spans, which must stay on one line. */
const unbreakable = /\[[^\]]*\]\([^)]*\)|(`+).+?\1/g;
/** Linter directives, which must also stay on one line. */
const directive = /^\/[/*] (biome-ignore|oxlint-disable)/;

const countColumns = (line: string): number => [...line].length;

function canWrap(content: string): boolean {
  const words = content.replace(unbreakable, "_").replace(/^\s*([-*>] |\d+\. |\[[^\]]+\]: )*/, "");
  return !isTableRow(content) && /\S\s+\S/.test(words);
}

function toFinding(path: string, line: number, text: string): Finding {
  return {
    where: `${path}:${line}`,
    rule: "line-width",
    message: `${countColumns(text)} columns; wrap the text at ${maxLineColumns}`,
  };
}

/** Reports Markdown prose that is too wide. Tables, code blocks and lone links are exempt. */
export function inspectProseWidth(path: string, text: string): Finding[] {
  return listProseLines(text)
    .filter(({ content }) => countColumns(content) > maxLineColumns && canWrap(content))
    .map(({ content, line }) => toFinding(path, line, content));
}

/** Reports comment lines that are too wide, with the same exemptions as for Markdown. */
export function inspectCommentWidth(path: string, file: ts.SourceFile): Finding[] {
  const lines = file.text.split("\n");
  // Listing comments is slow, so skip files without a long line.
  if (lines.every((line) => line.length <= maxLineColumns)) return [];
  return listComments(file).flatMap(({ text, line: firstLine }) => {
    if (directive.test(text)) return [];
    const prose = text.replace(/\*\/$/, "").replace(/^[ \t]*(\/\/|\/\*\*?|\*)/gm, "");
    return listProseLines(prose).flatMap(({ content, line }) => {
      const sourceLine = lines[firstLine + line - 2] ?? "";
      // A comment that shares its line with code can always move to a line of its own.
      const followsCode = line === 1 && !/^\s*\/[/*]/.test(sourceLine);
      return countColumns(sourceLine) > maxLineColumns && (followsCode || canWrap(content))
        ? [toFinding(path, firstLine + line - 1, sourceLine)]
        : [];
    });
  });
}
