import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { listFiles } from "../shared/files.js";

const origin = "https://site.invalid";

/**
 * Reports broken links and anchors, resources on other hosts, and pages that the home page does not
 * lead to. `directory` holds the built site, and `base` is the URL path that it is served at.
 */
export function inspectSite(directory: string, base: string): string[] {
  const pages = new Map(
    listFiles(directory, ".", (path) => path.endsWith(".html")).map((path) => [
      path,
      readFileSync(join(directory, path), "utf8"),
    ]),
  );
  const problems = new Set<string>();
  // The loop also visits the pages that it adds.
  const reached = new Set(["index.html"]);
  for (const page of reached) {
    const references = (pages.get(page) ?? "").matchAll(
      /<(\w+)\s(?:[^<>]*\s)?(?:href|src)="(.*?)"/g,
    );
    for (const [, tag, target = ""] of references) {
      const url = new URL(target, origin + base + page);
      if (url.origin !== origin) {
        if (tag !== "a" && url.protocol !== "data:")
          problems.add(`${page}: ${target} loads from another host`);
        continue;
      }
      const path = decodeURIComponent(url.pathname)
        .replace(/\/$/, "/index.html")
        .slice(base.length);
      const anchor = decodeURIComponent(url.hash.slice(1));
      if (pages.has(path)) reached.add(path);
      if (!existsSync(join(directory, path))) problems.add(`${page}: ${target} does not exist`);
      else if (anchor !== "" && pages.get(path)?.includes(` id="${anchor}"`) === false)
        problems.add(`${page}: ${target} refers to a missing heading`);
    }
  }
  for (const page of pages.keys())
    if (!reached.has(page) && page !== "404.html")
      problems.add(`${page} is unreachable; add it to docs/.vitepress/sidebar.ts`);
  return [...problems];
}
