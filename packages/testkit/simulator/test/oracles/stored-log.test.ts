import { describe, expect, it } from "vitest";
import { entry, Group } from "./group.ts";

const whole = [entry(1, 1, "a"), entry(2, 1, "b"), entry(3, 1, "c")];

/** Node 1 leads term 1, and has appended three entries. */
function written(): Group {
  const group = new Group();
  group.elect(1, 1, [2]);
  group.append(1, ...whole);
  return group;
}

describe("RaftOracle: stored logs", () => {
  it("requires a complete log only after a clean close", () => {
    const { oracle } = written();
    oracle.checkStored(1, { compactedIndex: 0, lastIndex: 3, entries: whole }, true);
    const short = { compactedIndex: 0, lastIndex: 2, entries: whole.slice(0, 2) };
    expect(() => oracle.checkStored(1, short, true)).toThrow(/end at entry 2, but it reported 3/);
    oracle.checkStored(1, short, false);
  });

  it("detects an entry that no node appended", () => {
    const { oracle } = written();
    const other = [entry(1, 1, "a"), entry(2, 1, "x"), entry(3, 1, "c")];
    for (const isComplete of [true, false])
      expect(() =>
        oracle.checkStored(1, { compactedIndex: 0, lastIndex: 3, entries: other }, isComplete),
      ).toThrow(/entry 2 that no node appended/);
  });

  it("ignores a node that emitted no events", () => {
    const { oracle } = written();
    expect([oracle.knows(1), oracle.knows(9)]).toEqual([true, false]);
    oracle.checkStored(9, { compactedIndex: 0, lastIndex: 9, entries: [] }, true);
  });
});
