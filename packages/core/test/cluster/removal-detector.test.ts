import { expect, it } from "vitest";
import { isRemovalLikely } from "../../src/cluster/membership/removal-detector.ts";

const listed = (appliedIndex: number) => ({ appliedIndex, isListed: true });
const unlisted = (appliedIndex: number) => ({ appliedIndex, isListed: false });

it.each([
  ["an older status without this node", [unlisted(5), listed(9)], false],
  ["a newer status without this node", [listed(5), listed(5), unlisted(9)], true],
  ["one refusal against one status", ["refused", listed(9)], false],
  ["refusals against a node that was also removed", ["refused", "refused", listed(5)], true],
  ["a refusal alone", ["refused"], true],
] as const)("weighs %s", (_name, reports, expected) => {
  expect(isRemovalLikely(reports)).toBe(expected);
});
