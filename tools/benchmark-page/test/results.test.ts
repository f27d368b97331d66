import { readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, it } from "vitest";
import { repositoryRoot } from "../../shared/root.js";
import { readRuns, renderFiles } from "../render-results.js";

it.each(Object.entries(renderFiles(readRuns())))("%s has the committed results", (path, text) => {
  const committed = readFileSync(join(repositoryRoot, path), "utf8");
  expect(committed, "It is stale. Run pnpm bench:page").toBe(text);
});
