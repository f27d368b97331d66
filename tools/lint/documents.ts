/** Checks Markdown links and the list of dependencies. */
import { existsSync, readFileSync } from "node:fs";
import { join, posix } from "node:path";
import type { Finding } from "./finding.js";
import { listProseLines } from "./markdown.js";

const codeSpan = /(`+)[^`].*?\1/g;

/** Reports relative links whose file or heading does not exist. */
export function inspectLinks(root: string, path: string, text: string): Finding[] {
  return findLinks(text).flatMap(({ target, line }) => {
    const problem = checkLink(root, path, text, target);
    return problem === null
      ? []
      : [{ where: `${path}:${line}`, rule: "link", message: `${target} ${problem}` }];
  });
}

function findLinks(text: string): { target: string; line: number }[] {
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

function checkLink(root: string, path: string, text: string, target: string): string | null {
  const [file = "", anchor] = target.split("#", 2);
  if (file.startsWith("/")) return "is an absolute path; make it relative to this file";
  const decoded = decodeURIComponent(file);
  const linked = decoded === "" ? path : posix.join(posix.dirname(path), decoded);
  if (linked.startsWith("../")) return "points outside the repository";
  const absolute = join(root, linked);
  if (decoded !== "" && !existsSync(absolute)) return "does not exist";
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

const dependenciesPage = "docs/dependencies.md";

/** Checks that the pnpm catalog and docs/dependencies.md list the same packages. */
export function inspectDependencies(root: string): Finding[] {
  const catalog = listCatalogNames(readFileSync(join(root, "pnpm-workspace.yaml"), "utf8"));
  const document = existsSync(join(root, dependenciesPage))
    ? readFileSync(join(root, dependenciesPage), "utf8")
    : "";
  const explained = new Set(
    [...document.matchAll(/^\| `([^`]+)` \| .{10,} \|$/gm)].map((match) => match[1] ?? ""),
  );
  const unexplained = catalog
    .filter((name) => !explained.has(name))
    .map((name) => `${name} is in the catalog; add a row that explains why`);
  const gone = [...explained]
    .filter((name) => !catalog.includes(name))
    .map((name) => `${name} is not in the catalog; remove its row`);
  return [...unexplained, ...gone].map((message) => ({
    where: dependenciesPage,
    rule: "dependency",
    message,
  }));
}

/** Lists the names under `catalog:` in pnpm-workspace.yaml. */
export function listCatalogNames(yaml: string): string[] {
  const block = /^catalog:\n((?:[ \t]+.*\n|\s*\n|[ \t]*#.*\n)*)/m.exec(yaml)?.[1] ?? "";
  return [...block.matchAll(/^\s+(?:"([^"]+)"|'([^']+)'|([^\s:#]+)):\s/gm)].map(
    (match) => match[1] ?? match[2] ?? match[3] ?? "",
  );
}
