import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import type { DefaultTheme } from "vitepress";

const docs = join(import.meta.dirname, "..");

/** Lists the pages of a folder: those in `first`, then the others by name. */
function listFolder(folder: string, ...first: string[]): string[] {
  const names = readdirSync(join(docs, folder)).map((file) => file.replace(/\.md$/, ""));
  return [...new Set([...first, ...names.sort()])].map((name) => `${folder}/${name}`);
}

/** Links to pages under their titles. */
function linkTo(...pages: string[]): DefaultTheme.SidebarItem[] {
  return pages.map((page) => {
    const title = /^# (.+)$/m.exec(readFileSync(join(docs, `${page}.md`), "utf8"))?.[1];
    if (title === undefined) throw new Error(`docs/${page}.md has no title. Add a "# " heading.`);
    return { text: title.replaceAll("`", ""), link: `/${page.replace(/index$/, "")}` };
  });
}

const linkToTutorials = (...names: string[]) => linkTo(...names.map((name) => `tutorial/${name}`));

export const sidebar: DefaultTheme.SidebarItem[] = [
  { text: "Start", items: linkTo("index", "install", "concepts") },
  { text: "Tutorials", items: linkToTutorials("first-state-machine", "deploy") },
  {
    text: "Build",
    items: linkTo(
      ...listFolder("build", "state-machine", "change-your-code", "migrations", "hand-written"),
      "migrate-from-rust",
    ),
  },
  { text: "Parts", items: linkTo(...listFolder("parts")) },
  {
    text: "Operate",
    items: linkTo(...listFolder("operate", "run", "members", "backup", "recover")),
  },
  {
    text: "The store",
    items: linkTo(...listFolder("store", "tutorial", "data", "jobs", "live-queries")),
  },
  {
    text: "Evaluate",
    items: linkTo("guarantees", "security", "comparison", "benchmarks"),
  },
  {
    text: "Reference",
    collapsed: true,
    items: linkTo(...listFolder("reference", "errors")),
  },
  { text: "API", collapsed: true, items: linkTo(...listFolder("api", "index")) },
  {
    text: "Internals",
    collapsed: true,
    items: linkTo("architecture", ...listFolder("internals"), "dependencies"),
  },
];
