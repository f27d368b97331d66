import { expect, it } from "vitest";
import { AppliedMoments } from "../src/applied-moments.ts";

it("names no later revision for an entry of a state machine without revisions", () => {
  const moments = new AppliedMoments({ now: () => 0, wallTime: () => 0 });
  moments.record({ index: 18, time: 500, revision: null });
  expect(moments.describe(17)).toEqual({ index: 17, time: 500, revision: 17 });
});
