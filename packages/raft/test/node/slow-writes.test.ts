import { describe, expect, it } from "vitest";
import { Group, set } from "./group.ts";

describe("writes slower than the election timeout of 100 to 200 ms", () => {
  it.each([100, 150, 250, 450])(
    "still elects a stable leader with writes of %d ms",
    async (writeMs) => {
      const group = await Group.open({ writeMs, options: { requestTimeoutMs: 10_000 } });
      const leader = (): boolean => [...group.members.values()].some((member) => member.isLeader);
      await group.until(leader, 20 * writeMs);
      const leaderId = await group.waitFor(group.member(1).node.waitForLeader(), 20 * writeMs);
      const { currentTerm } = group.member(1).node.status();
      expect(
        await group.waitFor(group.member(leaderId).node.propose(set("a")), 20 * writeMs),
      ).toBeNull();
      await group.advance(20 * writeMs);
      expect([...group.members.values()].map(({ node }) => node.status().currentTerm)).toEqual([
        currentTerm,
        currentTerm,
        currentTerm,
      ]);
      await group.close();
    },
  );
});
