/** Checks Markdown links, the width of prose, and the list of dependencies. */
import { existsSync, readFileSync } from "node:fs";
import { join, posix } from "node:path";
import { parse } from "yaml";
import { parseCodeBlocks } from "../docs/code-blocks.ts";
import { listEntries, listPublicPackages } from "../shared/workspace.ts";
import { listProseLines, maxLineColumns } from "./markdown.ts";

const codeSpan = /(`+)[^`].*?\1/g;

/** Reports relative links whose file or heading does not exist. */
export function inspectLinks(root: string, path: string, text: string): string[] {
  return findLinks(text).flatMap(({ target, line }) => {
    const problem = checkLink(root, path, text, target);
    return problem === null ? [] : [`${path}:${line}: ${target} ${problem}`];
  });
}

/** Returns the relative links of a Markdown text, including those of images. */
export function findLinks(text: string): { target: string; line: number }[] {
  return listProseLines(text).flatMap(({ content, line }) =>
    [
      ...content
        .replace(codeSpan, "")
        .matchAll(/\]\(<?([^)\s>]+)>?(?:\s+"[^"]*")?\)|^\s{0,3}\[[^\]]+\]:\s+(\S+)/g),
    ]
      .map((match) => ({ target: match[1] ?? match[2] ?? "", line }))
      .filter(({ target }) => !/^([a-z][a-z0-9+.-]*:|\/\/)/i.test(target)),
  );
}

/**
 * Parses a link to a declaration, `FILE.ts#PAGE:NAME`. GitHub opens the file, and the site opens
 * the generated API page instead. Returns undefined for any other link.
 */
export function parseApiLink(target: string): { page: string; name: string } | undefined {
  const [, page, name] = /\.ts#([\w.-]+):(\w+)$/.exec(target) ?? [];
  return page === undefined || name === undefined ? undefined : { page, name };
}

function checkLink(root: string, path: string, text: string, target: string): string | null {
  const [file = "", anchor] = target.split("#", 2);
  if (file.startsWith("/")) return "is an absolute path; make it relative to this file";
  const decoded = decodeURIComponent(file);
  const linked = decoded === "" ? path : posix.join(posix.dirname(path), decoded);
  if (linked.startsWith("../")) return "points outside the repository";
  if (linked.startsWith("docs/api/")) return "is not in git; link to FILE.ts#PACKAGE:NAME";
  const absolute = join(root, linked);
  if (decoded !== "" && !existsSync(absolute)) return "does not exist";
  const api = parseApiLink(target);
  if (api !== undefined) {
    const { page, name } = api;
    const declaration = new RegExp(`^[a-z ]*(class|const|function|interface|type) ${name}\\b`, "m");
    if (!declaration.test(readFileSync(absolute, "utf8"))) return `does not declare ${name}`;
    const pages = listPublicPackages(root)
      .flatMap(({ manifest }) => listEntries(manifest))
      .map(({ specifier }) => specifier.replace("@octopii/", "").replaceAll("/", "."));
    return pages.includes(page) ? null : `names ${page}, which is not a page of the API`;
  }
  if (anchor === undefined || !linked.endsWith(".md")) return null;
  const content = decoded === "" ? text : readFileSync(absolute, "utf8");
  return listAnchors(content).has(anchor) ? null : "refers to a missing heading";
}

/** Returns GitHub's anchor for a heading: lower case, no punctuation and hyphens for spaces. */
export function toAnchor(heading: string): string {
  return heading
    .toLowerCase()
    .replace(/[^\p{L}\p{N}\s_-]/gu, "")
    .replace(/\s/g, "-");
}

/** Returns GitHub's anchors for the headings. Duplicates get a numeric suffix. */
function listAnchors(text: string): Set<string> {
  const anchors = new Set<string>();
  const counts = new Map<string, number>();
  // Keep code spans, because they are part of the anchor.
  const headings = text
    .replace(/^\s*(`{3,}|~{3,})[\s\S]*?^\s*\1.*$/gm, "")
    .matchAll(/^#{1,6}\s+(.+?)\s*#*$/gm);
  for (const [, heading = ""] of headings) {
    const plain = heading.replace(/\[([^\]]*)\]\([^)]*\)/g, "$1");
    const slug = toAnchor(plain);
    const seen = counts.get(slug) ?? 0;
    counts.set(slug, seen + 1);
    anchors.add(seen === 0 ? slug : `${slug}-${seen}`);
  }
  return anchors;
}

/** Reports lines that are too wide. Tables, code, linter directives and lone links are exempt. */
export function inspectWidth(path: string, text: string): string[] {
  const canWrap = (content: string) => {
    const words = content
      .replace(/\[[^\]]*\]\([^)]*\)|(`+).+?\1/g, "_")
      .replace(/^\s*(\/\/ |[-*>] |\d+\. |\[[^\]]+\]: )*/, "");
    return !/^(\||biome-ignore|oxlint-disable)/.test(words) && /\S\s+\S/.test(words);
  };
  return listProseLines(text)
    .filter(({ content }) => [...content].length > maxLineColumns && canWrap(content))
    .map(({ line }) => `${path}:${line}: wrap the text at ${maxLineColumns} columns`);
}

/** Reports imports of `.js` files in TypeScript blocks. They compile, but plain `node` fails. */
export function inspectImports(path: string, text: string): string[] {
  return parseCodeBlocks(path, text)
    .filter(({ language, source }) => language === "ts" && /from "\.[^"]+\.js"/.test(source))
    .map(({ line }) => `${path}:${line}: import the .ts file, so that the block runs with node`);
}

/** Matches an address under the name "octopii" at a code host, an image registry or a domain. */
const ownAddress =
  /(git(hub|lab)(usercontent)?(\.com)?|(ghcr|docker|quay)\.io)[/:]octopii\/|\/\/([\w-]+\.)*octopii\.(github\.io|dev|io|org|com)\b/i;

/** Reports addresses of a hosted copy of this project, which has no repository URL or website. */
export function inspectAddresses(path: string, text: string): string[] {
  const problem = "the project has no such address; use a path in the source";
  return text
    .split("\n")
    .flatMap((line, index) => (ownAddress.test(line) ? [`${path}:${index + 1}: ${problem}`] : []));
}

/**
 * Checks that docs/dependencies.md has a row for each package of the pnpm catalog that users
 * install, and none for a package outside the catalog.
 */
export function inspectDependencies(
  workspaceYaml: string,
  installed: readonly string[],
  page: string,
): string[] {
  const catalog = Object.keys(parse(workspaceYaml).catalog);
  const rows: string[] = page.match(/(?<=^\| `)[^`]+(?=` \| .{10,} \|$)/gm) ?? [];
  const missing = catalog.filter((name) => installed.includes(name) && !rows.includes(name));
  return [
    ...missing.map((name) => `add a row for ${name}`),
    ...rows.filter((name) => !catalog.includes(name)).map((name) => `remove the row of ${name}`),
  ].map((problem) => `docs/dependencies.md: ${problem}`);
}
