/** Checks citations in Markdown: a link to a file, followed by quoted test titles. */
import { existsSync, readFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { repositoryRoot } from "../shared/root.js";

export interface Link {
  /** Relative to the repository root. */
  readonly file: string;
  /** Test titles, or parts of them, that must appear in the file. */
  readonly titles: readonly string[];
}

/** Matches a link and the quoted test titles that follow it. */
const linkPattern = /\[[^\]]*\]\(([^)]+)\)((?:,? "[^"]+")*)/g;

/** Returns the links in `text`, which is part of `page`. A citation may span several lines. */
export function findLinks(page: string, text: string): Link[] {
  return [...text.replace(/\s+/g, " ").matchAll(linkPattern)].map(
    ([, target = "", quoted = ""]) => ({
      file: join(dirname(page), target.replace(/#.*$/, "")),
      titles: [...quoted.matchAll(/"([^"]+)"/g)].map(([, title = ""]) => title),
    }),
  );
}

/** Returns one message for a missing file, or one for each title that the file lacks. */
export function checkLink({ file, titles }: Link): string[] {
  const path = join(repositoryRoot, file);
  if (!existsSync(path)) return [`${file} does not exist`];
  if (titles.length === 0) return [];
  // Ignore backslashes, because the source may escape quotes in a title.
  const source = readFileSync(path, "utf8").replaceAll("\\", "");
  return titles
    .filter((title) => !source.includes(title))
    .map((title) => `${file} has no test "${title}"`);
}
