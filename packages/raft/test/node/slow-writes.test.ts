import { describe, expect, it } from "vitest";
import { Group, set } from "./group.js";

describe("disks whose writes take longer than an election timeout, which is 100 to 200 ms", () => {
  it.each([100, 150, 250, 450])("elect a leader all the same: %d ms", async (writeMs) => {
    const group = await Group.open({ writeMs, options: { requestTimeoutMs: 10_000 } });
    const leader = (): boolean => [...group.members.values()].some((member) => member.isLeader);
    await group.until(leader, 20 * writeMs);
    await group.settled(group.member(1).node.waitForLeader(), 20 * writeMs);
    const { currentTerm } = group.member(1).node.status();
    expect(await group.settled(group.member(1).node.propose(set("a")), 20 * writeMs)).toBeNull();
    await group.pass(20 * writeMs);
    expect([...group.members.values()].map(({ node }) => node.status().currentTerm)).toEqual([
      currentTerm,
      currentTerm,
      currentTerm,
    ]);
    await group.close();
  });
});
