import { readdir } from "node:fs/promises";
import { join } from "node:path";
import { type Directive, parseDirectives } from "./data-driven.ts";
import { lineDiff } from "./line-diff.ts";
import type { Report } from "./report.ts";

/** Executes a directive and returns its output. May throw for an invalid directive. */
export type Replay = (directive: Directive) => string;

/** Returns the sorted `.txt` files of the first folder that has any. */
export async function findTextFiles(dir: string, folders: readonly string[]): Promise<string[]> {
  for (const folder of folders) {
    const path = join(dir, folder);
    const names = await readdir(path).catch((error: NodeJS.ErrnoException) => {
      if (error.code === "ENOENT" || error.code === "ENOTDIR") return [];
      throw error;
    });
    const texts = names.filter((name) => name.endsWith(".txt")).sort();
    if (texts.length > 0) return texts.map((name) => join(path, name));
  }
  return [];
}

/**
 * Replays one file. Each directive is a test case and must print exactly the expected text.
 * @param createReplay - called once with all directives of the file.
 */
export function replayFile(
  name: string,
  text: string,
  createReplay: (directives: readonly Directive[]) => Replay,
  report: Report,
): void {
  let directives: Directive[];
  let replay: Replay;
  try {
    directives = parseDirectives(text);
    replay = createReplay(directives);
  } catch (error) {
    report.failed(name, String(error));
    return;
  }
  if (directives.length === 0) report.failed(name, "the file contains no cases");
  for (const directive of directives) {
    const actual = attempt(() => replay(directive));
    if (actual === directive.expected) report.passed();
    else
      report.failed(
        `${name}:${directive.line} ${directive.command}`,
        lineDiff(directive.expected, actual),
      );
  }
}

function attempt(print: () => string): string {
  try {
    return print();
  } catch (error) {
    return String(error);
  }
}
