import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { inspectSite } from "../inspect-site.js";

it("reports broken links, external resources and unreachable pages, and nothing else", () => {
  const directory = mkdtempSync(join(tmpdir(), "octopii-site-"));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const pages = {
    "index.html": '<a href="/docs/a.html#top"></a><a class="x" href="https://example.com"></a>',
    "a.html": `<h1 id="top"></h1><a href="./"></a><a href="#gone"></a><a href="b.html"></a>
      <img alt="" src="https://example.com/a.png">`,
    "orphan.html": "",
  };
  for (const [name, html] of Object.entries(pages)) writeFileSync(join(directory, name), html);
  expect(inspectSite(directory, "/docs/")).toEqual([
    "a.html: #gone refers to a missing heading",
    "a.html: b.html does not exist",
    "a.html: https://example.com/a.png loads from another host",
    "orphan.html is unreachable; add it to docs/.vitepress/sidebar.ts",
  ]);
});
