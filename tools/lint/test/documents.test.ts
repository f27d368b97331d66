import { expect, it } from "vitest";
import { repositoryRoot } from "../../shared/root.ts";
import {
  inspectAddresses,
  inspectDependencies,
  inspectImports,
  inspectLinks,
  inspectWidth,
} from "../documents.ts";
import { formatMarkdown } from "../markdown.ts";

it.each([
  ["[a](./gone.md)", "does not exist"],
  ["[a]: ./gone.md", "does not exist"],
  ['[a](../outside.md "title")', "points outside the repository"],
  ["[a](CONTRIBUTING.md#nowhere)", "refers to a missing heading"],
  ["[a](docs/api/core.md#NodeOptions)", "is not in git"],
  ["[a](tools/lint/documents.ts#lint:findLink)", "does not declare findLink"],
  ["[a](/etc/hosts)", "is an absolute path"],
])("rejects the link %s", (text, problem) => {
  expect(inspectLinks(repositoryRoot, "a.md", text)).toEqual([expect.stringContaining(problem)]);
});

it("rejects a TypeScript block that imports a .js file", () => {
  const inspect = (file: string) =>
    inspectImports("a.md", `\`\`\`ts\nimport { a } from "./${file}";\n\`\`\``);
  expect(inspect("a.js")).toEqual([expect.stringContaining("a.md:1: import the .ts file")]);
  expect(inspect("a.ts")).toEqual([]);
});

it("accepts valid links and ignores links in code", () => {
  const text = "# A `b()`\n# A b\n[a](#a-b-1) [b](docs) `[c](gone.md)`\n```\n[d](gone.md)\n```";
  expect(inspectLinks(repositoryRoot, "a.md", text)).toEqual([]);
});

it.each([
  "https://github.com/OWNER/a",
  "git@github.com:OWNER/a.git",
  "https://OWNER.github.io/a",
  "image: ghcr.io/OWNER/a",
])("rejects %s only as an address of this project", (address) => {
  const inspect = (owner: string) => inspectAddresses("a.yml", address.replace("OWNER", owner));
  expect(inspect("octopii")).toEqual([expect.stringContaining("a.yml:1: ")]);
  expect(inspect("etcd-io")).toEqual([]);
});

it("rejects wide prose, which formatMarkdown wraps without padding tables", async () => {
  const table = `| a | b |\n| --- | --- |\n| ${"cell ".repeat(30)}| c |\n`;
  const text = `${"word ".repeat(20)}x\n\n${table}`;
  expect(inspectWidth("a.md", text)).toEqual(["a.md:1: wrap the text at 100 columns"]);
  expect(await formatMarkdown(text)).toBe(text.replace(" x", "\nx"));
});

it("requires a row for each dependency that users install", () => {
  const page = "| `b` | The reason for it. |";
  expect(inspectDependencies("catalog: { a: 1, linter: 1 }", ["a"], page)).toEqual([
    "docs/dependencies.md: add a row for a",
    "docs/dependencies.md: remove the row of b",
  ]);
});
