import { expect, it } from "vitest";
import { inspectLinks } from "../../lint/documents.ts";
import { listFiles, readText } from "../../shared/files.ts";
import { repositoryRoot } from "../../shared/root.ts";
import { alarmsPath, parseEntries, readSources } from "../error-page.ts";

const sources = readSources();

it("has a runbook for every alarm", () => {
  const alarms = parseEntries(sources).filter(({ path }) => path === alarmsPath);
  const page = readText("docs/operate/alerts.md");
  const runbooks = page.slice(page.indexOf("### Octopii"));
  expect(alarms).not.toEqual([]);
  for (const { name } of alarms) expect(runbooks, name).toContain(`\`${name}\``);
});

it("leads from each path in a message, an alert, the chart or a template to a heading", () => {
  const files = ["deploy", "examples"].flatMap((folder) =>
    listFiles(repositoryRoot, folder, (path) => !path.includes("/.next/")),
  );
  const text = [...sources.values(), ...files.map((path) => readText(path))].join("\n");
  const paths: string[] = text.match(/(?<![\w/])docs\/[\w/-]+(\.md)?(#[\w-]+)?(?!\w*\.\w)/g) ?? [];
  expect(paths).toContain("docs/operate/alerts.md#octopiinoleader");
  const links = paths.map((path) => `[page](${path})`).join("\n");
  expect(inspectLinks(repositoryRoot, "README.md", links)).toEqual([]);
});

it("ships each runbook that a message names with the CLI", () => {
  const code = [...sources.values()].join("\n");
  const titles = code.match(/(?<=")[\w ]+(?=" in the operations guide)/g) ?? [];
  expect(titles).toContain("Start over");
  // A package contains the pages that its README links to.
  const readme = readText("packages/extensions/cli/README.md");
  for (const title of titles) {
    const anchor = title.toLowerCase().replaceAll(" ", "-");
    expect(readme).toMatch(new RegExp(`\\[${title}\\]\\(\\S+#${anchor}\\)`));
  }
});
