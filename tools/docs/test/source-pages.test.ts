import { join } from "node:path";
import { createTestDirectory } from "@octopii/test-helpers/temporary-directory";
import { expect, it } from "vitest";
import { listFiles, readText } from "../../shared/files.ts";
import { writeSourcePages } from "../source-pages.ts";

/** Returns the source pages of a repository that has `files`, by path. */
async function build(files: Record<string, string>): Promise<Record<string, string>> {
  const root = createTestDirectory(files);
  const output = join(root, "output");
  await writeSourcePages(root, output);
  const paths = listFiles(output, ".", () => true);
  return Object.fromEntries(paths.map((path) => [path, readText(output, path)]));
}

it("writes a page for each file that links lead to, and for no other", async () => {
  const pages = await build({
    "docs/index.md": "# Top\n[a](../README.md)",
    "README.md": "[b](.ci/) [c](docs/index.md#top)",
    ".ci/a.ts": "<script>",
    ".ci/tls.key": "secret",
    "unlinked.ts": "",
  });
  expect(pages).toEqual({
    "source/README.md.html": expect.stringMatching(/href="_ci.html".*href="..\/index.html#top"/),
    "source/_ci.html": expect.stringContaining('href="_ci/a.ts.html"'),
    "source/_ci/a.ts.html": expect.stringContaining("<pre>&lt;script&gt;</pre>"),
  });
});

it("points a link to a declaration at its API page, and writes no page for its file", async () => {
  const pages = await build({
    "docs/index.md": "[a](../README.md)",
    "README.md": "[b](table.ts#store.admin:Table)",
    "table.ts": "export interface Table {}",
    "packages/store/package.json": JSON.stringify({
      name: "@octopii/store",
      exports: { "./admin": { types: "./dist/admin.d.ts", default: "./dist/admin.js" } },
    }),
  });
  expect(pages).toEqual({
    "source/README.md.html": expect.stringContaining('../api/store.admin.html#Table"'),
  });
});

it("rejects a link to a missing file", async () => {
  await expect(build({ "docs/index.md": "[a](../gone.ts)" })).rejects.toThrow(
    "docs/index.md:1: ../gone.ts does not exist",
  );
});
