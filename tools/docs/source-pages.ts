/**
 * Adds the files that the documentation links to, such as tests and READMEs, to the site, so that
 * those links need no other host. They are plain HTML pages: as VitePress pages, hundreds of them
 * would slow the build and fill the search index. All paths are relative to the repository.
 */
import { copyFileSync, mkdirSync, readFileSync, rmSync, statSync, writeFileSync } from "node:fs";
import { dirname, join, posix } from "node:path";
import { createMarkdownRenderer, disposeMdItInstance, type MarkdownRenderer } from "vitepress";
import { findLinks, inspectLinks, parseApiLink, toAnchor } from "../lint/documents.ts";
import { isDocument, listFiles } from "../shared/files.ts";

const isSitePage = (path: string) => path.startsWith("docs/") && path.endsWith(".md");
const isImage = (path: string) => /\.(png|svg)$/.test(path);
/** A folder's page lists only these files, which leaves out binary data and local keys. */
const isListed = (path: string) => /(\.(ts|[cm]?js|md|json|ya?ml|service)|Dockerfile)$/.test(path);

const style = `:root { color-scheme: light dark; font: 16px/1.5 system-ui }
body { max-width: 60rem; margin: auto; padding: 1rem }
pre { overflow-x: auto; padding: 1rem; background: #8881 }
img { max-width: 100% }
table { display: block; overflow-x: auto; border-collapse: collapse }
td, th { border: 1px solid #8886; padding: 0.3rem 0.6rem }
button.copy, span.lang { display: none }`;

/** Returns where the site serves a file or folder. */
function toSitePath(path: string): string {
  if (isSitePage(path)) return path.slice("docs/".length).replace(/\.md$/, ".html");
  // Many web servers hide names that start with a dot.
  return `source/${path}${isImage(path) ? "" : ".html"}`.replaceAll("/.", "/_");
}

function toRelativeUrl(from: string, to: string): string {
  return posix.relative(posix.dirname(`/${toSitePath(from)}`), `/${toSitePath(to)}`);
}

/** Returns the file or folder to which a relative link in the document `from` points. */
function resolveLink(from: string, target: string): string {
  const file = decodeURIComponent(target.replace(/#.*/, ""));
  return file === "" ? from : posix.join(posix.dirname(from), file).replace(/\/$/, "");
}

/** A Markdown plugin that points relative links at the API and {@link writeSourcePages}. */
export function linkToSourcePages(markdown: MarkdownRenderer): void {
  markdown.core.ruler.push("source-links", ({ tokens, env }) => {
    const from = posix.join("docs", env.relativePath ?? "index.md");
    for (const token of tokens.flatMap(({ children }) => children ?? [])) {
      const attribute = token.type === "image" ? "src" : "href";
      const target = token.attrGet(attribute);
      if (target === null || /^(#|[a-z]+:)/.test(target)) continue;
      const api = parseApiLink(target);
      if (api !== undefined) {
        token.attrSet("href", `${toRelativeUrl(from, `docs/api/${api.page}.md`)}#${api.name}`);
        continue;
      }
      const to = resolveLink(from, target);
      // VitePress handles the links between its own pages, and their images.
      if (isSitePage(from) && (isSitePage(to) || attribute === "src")) continue;
      token.attrSet(attribute, toRelativeUrl(from, to) + target.replace(/^[^#]*/, ""));
      // VitePress's router leaves a link with a target to the browser.
      if (attribute === "href") token.attrSet("target", "_self");
    }
  });
}

/**
 * Replaces the directory `output` with a page for each file and folder that links lead to from
 * `root/docs`, directly or through other documents. Throws if a link is broken.
 */
export async function writeSourcePages(root: string, output: string): Promise<void> {
  const markdown = await createMarkdownRenderer(join(root, "docs"), {
    anchor: { slugify: toAnchor },
    // An empty result selects plain, escaped text.
    highlight: () => "",
    config: linkToSourcePages,
  });
  // VitePress caches the first renderer, and would use this one for its own pages.
  disposeMdItInstance();
  rmSync(output, { recursive: true, force: true });
  // The loop also visits the paths that it adds.
  const paths = new Set(listFiles(root, "docs", isDocument));
  for (const path of paths) {
    for (const linked of listLinkedPaths(root, path)) paths.add(linked);
    if (isSitePage(path)) continue;
    const file = join(output, toSitePath(path));
    mkdirSync(dirname(file), { recursive: true });
    if (isImage(path)) copyFileSync(join(root, path), file);
    else writeFileSync(file, renderPage(root, path, markdown));
  }
}

function listLinkedPaths(root: string, path: string): string[] {
  if (statSync(join(root, path)).isDirectory()) return listFiles(root, path, isListed);
  if (!isDocument(path)) return [];
  const text = readFileSync(join(root, path), "utf8");
  const problems = inspectLinks(root, path, text);
  if (problems.length > 0) throw new Error(`Fix these links:\n${problems.join("\n")}`);
  return findLinks(text)
    .filter(({ target }) => parseApiLink(target) === undefined)
    .map(({ target }) => resolveLink(path, target));
}

function renderPage(root: string, path: string, markdown: MarkdownRenderer): string {
  const title = markdown.utils.escapeHtml(path);
  return `<!doctype html>
<html lang="en">
<meta charset="utf-8">
<meta name="viewport" content="width=device-width">
<title>${title}</title>
<style>${style}</style>
<nav><a href="${toRelativeUrl(path, "docs/index.md")}">Octopii</a> / ${title}</nav>
<main>${renderContent(root, path, markdown)}</main>
</html>
`;
}

function renderContent(root: string, path: string, markdown: MarkdownRenderer): string {
  const { escapeHtml } = markdown.utils;
  if (statSync(join(root, path)).isDirectory()) {
    const items = listLinkedPaths(root, path).map(
      (file) => `<li><a href="${toRelativeUrl(path, file)}">${escapeHtml(file)}</a></li>`,
    );
    return `<ul>${items.join("\n")}</ul>`;
  }
  const text = readFileSync(join(root, path), "utf8");
  if (isDocument(path)) return markdown.render(text, { relativePath: `../${path}` });
  return `<pre>${escapeHtml(text)}</pre>`;
}
