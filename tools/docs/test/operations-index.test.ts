import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, it } from "vitest";
import { repositoryRoot } from "../../shared/root.js";
import { alarmsPath, parseEntries, readSources } from "../error-page.js";

const read = (path: string) => readFileSync(join(repositoryRoot, path), "utf8");
const index = read("docs/operations/index.md");
const sources = readSources();

it("leads from every alarm to a runbook that names it", () => {
  const alarms = parseEntries(sources).filter(({ path }) => path === alarmsPath);
  expect(alarms).not.toEqual([]);
  for (const { name } of alarms) {
    const row = new RegExp(`\`${name}\`.* \\| \\[(Octopii\\w+)\\]\\((.+)#`).exec(index);
    expect(row, name).not.toBeNull();
    const sections = read(`docs/operations/${row?.[2]}`).split(/^## /m);
    expect(sections.find((text) => text.startsWith(`${row?.[1]}\n`))).toContain(`\`${name}\``);
  }
});

it("links to every page", () => {
  const pages = readdirSync(join(repositoryRoot, "docs/operations"));
  expect(pages.filter((page) => !index.includes(`](${page}`))).toEqual(["index.md"]);
});

it("lists each runbook that a message names, and ships it with the CLI", () => {
  const code = [...sources.values()].join("\n");
  const titles = code.match(/(?<=")[\w ]+(?=" in the operations guide)/g) ?? [];
  expect(titles).toContain("Start over");
  for (const title of titles) {
    expect(index).toContain(`[${title}](`);
    // A package contains the pages that its README links to.
    expect(read("packages/extensions/cli/README.md")).toContain(`[${title}](`);
  }
});
