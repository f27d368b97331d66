import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, it } from "vitest";
import { repositoryRoot } from "../../shared/root.js";
import { checkLink, findLinks } from "../test-citations.js";

const directory = "docs/guarantees";
const pages = readdirSync(join(repositoryRoot, directory)).map((name) => `${directory}/${name}`);
/** Test files, and the cases of the transport conformance suite. */
const testFilePattern = /(\.test|-cases)\.ts$/;

describe.each(pages)("%s", (page) => {
  const text = readFileSync(join(repositoryRoot, page), "utf8");
  const findCitations = (part: string) =>
    findLinks(page, part).filter(({ file }) => testFilePattern.test(file));

  it("quotes existing test titles", () => {
    expect(findCitations(text).flatMap(checkLink)).toEqual([]);
  });

  it("cites a test title under each third-level heading", () => {
    const guarantees = text.split(/^(?=#+ )/m).filter((section) => section.startsWith("### "));
    expect(guarantees.length).toBeGreaterThan(0);
    const uncited = guarantees.filter(
      (section) => !findCitations(section).some(({ titles }) => titles.length > 0),
    );
    expect(uncited.map((section) => section.split("\n")[0])).toEqual([]);
  });
});
