import { format } from "prettier";

/** The maximum width of comments and Markdown prose. biome.json sets the same width for code. */
export const maxLineColumns = 100;

/** Returns the lines outside fenced code blocks, with their one-based line numbers. */
export function listProseLines(text: string): { content: string; line: number }[] {
  let fence: string | null = null;
  return text.split("\n").flatMap((content, index) => {
    const mark = /^[\s*]*(`{3,}|~{3,})/.exec(content)?.[1] ?? null;
    if (fence !== null) {
      if (mark?.startsWith(fence)) fence = null;
      return [];
    }
    fence = mark;
    return mark === null ? [{ content, line: index + 1 }] : [];
  });
}

/**
 * Wraps prose with Prettier. Removes the padding that Prettier adds to tables, which would make a
 * change to one cell touch every row.
 */
export async function formatMarkdown(text: string): Promise<string> {
  const formatted = await format(text, {
    parser: "markdown",
    printWidth: maxLineColumns,
    proseWrap: "always",
    embeddedLanguageFormatting: "off",
  });
  const lines = formatted.split("\n");
  for (const { content, line } of listProseLines(formatted)) {
    if (!/^\s*\|/.test(content)) continue;
    lines[line - 1] = content
      .replace(/(\S) {2,}(?=\|)/g, "$1 ")
      .replace(/\| {2,}/g, "| ")
      .replace(/-{4,}(?=:? \|)/g, "---");
  }
  return lines.join("\n");
}
