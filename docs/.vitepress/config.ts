import { join } from "node:path";
import { defineConfig, type MarkdownRenderer } from "vitepress";
import { linkToSourcePages, writeSourcePages } from "../../tools/docs/source-pages.ts";
import { toAnchor } from "../../tools/lint/documents.ts";
import { sidebar } from "./sidebar.ts";

const root = join(import.meta.dirname, "../..");
/** Vite serves the files in this directory unchanged, and copies them into the built site. */
const publicDir = join(root, ".cache/docs-public");
await writeSourcePages(root, publicDir);

/** Renders Markdown that was written for GitHub. */
function adaptMarkdown(markdown: MarkdownRenderer): void {
  markdown.use(linkToSourcePages);
  markdown.core.ruler.push("github", (state) => {
    // The search index would contain the text of comments, such as the preludes of code blocks.
    state.tokens = state.tokens.filter(
      ({ type, content }) => type !== "html_block" || !content.trimStart().startsWith("<!--"),
    );
    for (const token of state.tokens.flatMap(({ children }) => children ?? [])) {
      // Vue would evaluate `{{ }}`.
      if (token.type === "code_inline") token.attrSet("v-pre", "");
    }
  });
}

/**
 * Weights a search result by its URL: guides are preferred, and generated API pages come last.
 * VitePress sends this function to the browser as text, so it cannot use other declarations.
 */
function boostDocument(url: string): number {
  if (url.includes("/api/")) return 0.001;
  return /\/(build|store|tutorial)\//.test(url) ? 2 : 1;
}

/**
 * Drops the filler words of a question. Each term also matches as a prefix, so the "do" and "I" of
 * "how do I" would rank pages about Docker and indexes first. Like `boostDocument`, this function
 * cannot use other declarations.
 */
function processTerm(term: string): string | null {
  const filler = /^(a|an|and|are|can|do|does|for|how|i|in|is|it|my|of|s|the|to|what)$/i;
  return filler.test(term) ? null : term.toLowerCase();
}

export default defineConfig({
  title: "Octopii",
  description: "Replicated, fault-tolerant services on Node.js",
  head: [["link", { rel: "icon", href: "data:," }]],
  cacheDir: "../.cache/vitepress",
  metaChunk: true,
  // `pnpm -C tools check:conventions` checks all links, including their anchors.
  ignoreDeadLinks: true,
  markdown: { anchor: { slugify: toAnchor }, config: adaptMarkdown },
  vite: {
    publicDir,
    // The search index is one large chunk, which loads when the search opens.
    build: { chunkSizeWarningLimit: 5_000 },
  },
  themeConfig: {
    nav: [
      { text: "Tutorial", link: "/tutorial/first-state-machine" },
      { text: "Concepts", link: "/concepts" },
      { text: "Build", link: "/build/state-machine" },
      { text: "Operate", link: "/operate/run" },
      { text: "Errors", link: "/reference/errors" },
      { text: "API", link: "/api/" },
    ],
    sidebar,
    outline: [2, 3],
    search: {
      provider: "local",
      options: {
        detailedView: true,
        miniSearch: { searchOptions: { boostDocument, processTerm } },
      },
    },
  },
});
