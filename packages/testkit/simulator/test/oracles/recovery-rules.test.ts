import { expect, it } from "vitest";
import { Group } from "./group.ts";

const envelope = { group: 0, from: 3, to: 1, term: 1 } as const;

/** Node 3 acknowledges from each of `before` in turn, loses data, and responds from `after`. */
function respondAfterLoss(before: readonly number[], after: number): void {
  const group = new Group([1, 2, 3]);
  group.append(3, ...group.run(2));
  const acknowledgement = { index: 2, hintIndex: 0, hintTerm: 0, rejected: false };
  for (const storageId of before)
    group.oracle.sent({
      ...envelope,
      type: "AppendEntriesResponse",
      ...acknowledgement,
      storageId,
    });
  group.oracle.loseData(3, 1, 17, false);
  for (let readRound = 0; readRound < 20; readRound++)
    group.oracle.sent({ ...envelope, type: "HeartbeatResponse", readRound, storageId: after });
}

it.each([
  ["the directory that acknowledged the entry", [7, 8], 8],
  ["a directory that had returned before it acknowledged the entry", [7, 8, 7], 7],
  ["a new directory", [7, 8], 9],
])("detects a loss that goes unnoticed by %s", (_name, before, after) => {
  expect(() => respondAfterLoss(before, after)).toThrow(/node 3 did not notice that it lost/);
});

it("lets a replaced directory catch up without a recovery", () => {
  expect(() => respondAfterLoss([7, 8], 7)).not.toThrow();
});
