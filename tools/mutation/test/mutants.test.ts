import { readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, it } from "vitest";
import { repositoryRoot } from "../../../scripts/lib/root.js";
import { mutations } from "../mutations.js";

it("has mutations that fit the sources as they are", () => {
  const stale = mutations.filter(
    ({ file, find }) =>
      readFileSync(join(repositoryRoot, "packages/raft/src", file), "utf8").split(find).length !==
      2,
  );
  expect(stale.map(({ file, find, replace }) => `${file}: ${find} → ${replace}`)).toEqual([]);
});
