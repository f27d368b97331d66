import { expect, it } from "vitest";
import { summarizeMembers } from "../browser/cluster/summarize-members.ts";

const stalled = { reason: "stalled", message: "The disk hangs." };

it.each([
  ["2 of 2 up", "follower", []],
  ["2 of 2 up, 1 with a problem", "follower", [stalled]],
  ["1 of 2 up", "down", [stalled]],
] as const)("summarizes the members as %s", (summary, role, problems) => {
  const leader = { role: "leader", problems: [] } as const;
  expect(summarizeMembers([leader, { role, problems }])).toBe(summary);
});
