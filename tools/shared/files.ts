import {
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join, relative, resolve, sep } from "node:path";
import { repositoryRoot } from "./root.ts";

const ignoredFolders = new Set([
  "node_modules",
  "dist",
  "coverage",
  ".git",
  ".turbo",
  ".cache",
  ".octopii",
  ".temp",
]);
/** TypeDoc's output. */
const apiReference = join("docs", "api");

/**
 * Lists the files below `root/under`, sorted, as forward-slash paths relative to `root`. Skips
 * generated and installed folders.
 */
export function listFiles(
  root: string,
  under: string,
  wanted: (path: string) => boolean,
): string[] {
  const start = join(root, under);
  const found: string[] = [];
  const visit = (directory: string) => {
    for (const entry of readdirSync(directory, { withFileTypes: true })) {
      const path = join(directory, entry.name);
      if (entry.isDirectory()) {
        if (!ignoredFolders.has(entry.name) && relative(root, path) !== apiReference) visit(path);
      } else if (entry.isFile()) {
        const fromRoot = relative(root, path).split(sep).join("/");
        if (wanted(fromRoot)) found.push(fromRoot);
      }
    }
  };
  if (statSync(start, { throwIfNoEntry: false })?.isDirectory()) visit(start);
  return found.sort();
}

/** Returns the text of a file. A relative path starts at the repository's root. */
export function readText(...path: string[]): string {
  return readFileSync(resolve(repositoryRoot, ...path), "utf8");
}

/** Writes files by their relative paths, and creates their folders. */
export function writeFiles(
  directory: string,
  files: Iterable<readonly [string, string | Uint8Array]>,
): void {
  for (const [path, content] of files) {
    mkdirSync(dirname(join(directory, path)), { recursive: true });
    writeFileSync(join(directory, path), content);
  }
}

/** Creates a temporary directory, which is removed when this process exits. */
export function createScratch(name: string): string {
  const directory = mkdtempSync(join(tmpdir(), `octopii-${name}-`));
  process.once("exit", () => rmSync(directory, { recursive: true, force: true }));
  return directory;
}

/** Whether a path is a TypeScript source file rather than a declaration file. */
export function isTypeScript(path: string): boolean {
  return /\.([cm]?ts|tsx)$/.test(path) && !/\.d\.[cm]?ts$/.test(path);
}

/** Whether a path is a Markdown file other than a generated API report. */
export function isDocument(path: string): boolean {
  return path.endsWith(".md") && !path.endsWith(".api.md");
}
