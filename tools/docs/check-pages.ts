import { mkdtempSync, rmSync } from "node:fs";
import { availableParallelism, tmpdir } from "node:os";
import { dirname, join, posix } from "node:path";
import { checkQuic } from "../suite/check-quic.ts";
import { syntaxCheckers } from "./check-syntax.ts";
import { checkTypes } from "./check-types.ts";
import { type CodeBlock, type Problem, parseCodeBlocks } from "./code-blocks.ts";
import { writeExamples } from "./example.ts";
import { runExample } from "./run-example.ts";

/** The result of {@link checkPages}. */
export interface Report {
  /** The blocks whose language has a check. */
  readonly checked: readonly CodeBlock[];
  readonly problems: readonly Problem[];
}

/**
 * Checks the code blocks of Markdown texts, keyed by path. The packages must be built. `timeoutMs`
 * limits each `run` block, and `flags` are the options of Node.js for it.
 */
export async function checkPages(
  texts: Readonly<Record<string, string>>,
  timeoutMs: number,
  flags: readonly string[] = [],
): Promise<Report> {
  const pages = Object.entries(texts).map(([page, text]) => parseCodeBlocks(page, text));
  const root = mkdtempSync(join(tmpdir(), "octopii-docs-"));
  try {
    const inherited = Object.keys(texts).map((page) => readContinuedPage(page, texts));
    const examples = writeExamples(root, pages, inherited);
    const problems = [...pages.flatMap(checkFences), ...checkTypes(examples)];
    const queue = examples.filter(
      ({ block }) => block.flags.includes("run") && !problems.some((one) => one.block === block),
    );
    const work = async () => {
      for (let example = queue.shift(); example !== undefined; example = queue.shift()) {
        if (example.block.source.includes("@octopii/transport-quic") && !(await checkQuic()))
          continue;
        const message = await runExample(example, timeoutMs, flags);
        const { block } = example;
        if (message !== null) problems.push({ block, line: block.line, message });
      }
    };
    // Examples spend much of their time waiting for elections and timers.
    await Promise.all(Array.from({ length: 2 * availableParallelism() }, work));
    return {
      checked: pages
        .flat()
        .filter((block) => !block.flags.includes("installed"))
        .filter(({ language }) => language === "ts" || language in syntaxCheckers),
      problems: problems.sort(
        (a, b) => a.block.page.localeCompare(b.block.page) || a.line - b.line,
      ),
    };
  } finally {
    rmSync(root, { recursive: true, force: true });
  }
}

/** Returns the blocks of the page that a `<!-- continues PATH -->` comment names. */
function readContinuedPage(page: string, texts: Readonly<Record<string, string>>): CodeBlock[] {
  const target = /^<!-- continues (\S+) -->$/m.exec(texts[page] ?? "")?.[1];
  if (target === undefined) return [];
  const path = posix.join(dirname(page), target);
  return parseCodeBlocks(path, texts[path]);
}

/** Checks the flags of each block, and the syntax of languages other than TypeScript. */
function checkFences(blocks: readonly CodeBlock[]): Problem[] {
  return blocks.flatMap((block, index) => {
    const report = (message: string) => [{ block, line: block.line, message }];
    const info = [block.language, ...block.flags].join(" ");
    if (block.flags.length > 0 && !["ts run", "ts installed", "text output"].includes(info))
      return report(
        `Unknown fence "${info}". Use "ts run", "ts installed", "text output" or a language alone.`,
      );
    if (info === "text output" && !blocks[index - 1]?.flags.includes("run"))
      return report('A "text output" block must follow a "ts run" block. Otherwise use "text".');
    try {
      syntaxCheckers[block.language]?.(block);
      return [];
    } catch (error) {
      return report(`Invalid ${block.language}: ${error instanceof Error ? error.message : error}`);
    }
  });
}
