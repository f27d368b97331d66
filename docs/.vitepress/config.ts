import { readFileSync } from "node:fs";
import { join, posix } from "node:path";
import { defineConfig, type MarkdownRenderer } from "vitepress";
import { inspectSite } from "../../tools/docs/inspect-site.js";
import { inspectLinks, toAnchor } from "../../tools/lint/documents.js";
import { sidebar } from "./sidebar.js";

const repository = "https://github.com/octopii/octopii-node";

/** Renders Markdown that was written for GitHub. */
function adaptMarkdown(markdown: MarkdownRenderer): void {
  markdown.core.ruler.push("github", (state) => {
    // The search index would contain the text of comments, such as the preludes of code blocks.
    state.tokens = state.tokens.filter(
      ({ type, content }) => type !== "html_block" || !content.trimStart().startsWith("<!--"),
    );
    for (const token of state.tokens.flatMap(({ children }) => children ?? [])) {
      // Vue would evaluate `{{ }}`.
      if (token.type === "code_inline") token.attrSet("v-pre", "");
      const href = token.attrGet("href");
      if (href === null || /^(#|[a-z]+:)/.test(href)) continue;
      const path = posix.join("docs", posix.dirname(state.env.relativePath ?? ""), href);
      if (!/^docs\/.*\.md(#|$)/.test(path))
        token.attrSet("href", `${repository}/blob/main/${path}`);
    }
  });
}

export default defineConfig({
  title: "Octopii",
  description: "Replicated, fault-tolerant services on Node.js",
  head: [["link", { rel: "icon", href: "data:," }]],
  cacheDir: "../.cache/vitepress",
  metaChunk: true,
  // `buildEnd` checks the links, including their anchors.
  ignoreDeadLinks: true,
  markdown: { anchor: { slugify: toAnchor }, config: adaptMarkdown },
  // The search index is one large chunk, which loads when the search opens.
  vite: { build: { chunkSizeWarningLimit: 4_000 } },
  themeConfig: {
    nav: [
      { text: "Tutorial", link: "/tutorial/first-store" },
      { text: "API", link: "/api/" },
      { text: "GitHub", link: repository },
    ],
    sidebar,
    outline: [2, 3],
    search: { provider: "local", options: { detailedView: true } },
  },
  buildEnd({ outDir, pages, site, srcDir }) {
    // Links to repository files are external in the built site, so check them in the sources.
    const findings = pages
      .filter((page) => !page.startsWith("api/"))
      .flatMap((page) =>
        inspectLinks(join(srcDir, ".."), `docs/${page}`, readFileSync(join(srcDir, page), "utf8")),
      );
    const problems = [...findings, ...inspectSite(outDir, site.base)];
    if (problems.length > 0) throw new Error(`The site is broken:\n${problems.join("\n")}`);
  },
});
