import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, it } from "vitest";
import { inspectLinks } from "../../lint/documents.js";
import { repositoryRoot } from "../../shared/root.js";

const directory = "docs/guarantees";
const pages = readdirSync(join(repositoryRoot, directory)).map((name) => `${directory}/${name}`);
/** Matches a link to a test file, or to cases of the transport conformance suite. */
const testLinkPattern = /\]\([^)]+(\.test|-cases)\.ts\)/;

it.each(pages)("links each guarantee in %s to a test file that exists", (page) => {
  const text = readFileSync(join(repositoryRoot, page), "utf8");
  const guarantees = text.split(/^(?=#+ )/m).filter((section) => section.startsWith("### "));
  expect(guarantees.length).toBeGreaterThan(0);
  expect(guarantees.filter((section) => !testLinkPattern.test(section))).toEqual([]);
  expect(inspectLinks(repositoryRoot, page, text)).toEqual([]);
});
