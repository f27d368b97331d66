import { describe, expect, it } from "vitest";
import { Group, Member, outcomeOf, set } from "./group.js";

/** A group whose leader's disk takes 50 ms for a write, and the others' no time. */
async function slowLeader(maxApplyAheadBytes: number): Promise<{ group: Group; leader: Member }> {
  const group = new Group({ options: { maxApplyAheadBytes, tailEntries: 0 } });
  group.members.set(1, new Member(1, group.time, group.hub, 50, 0));
  for (const id of [1, 2, 3]) await group.start(id);
  return { group, leader: await group.elect() };
}

describe("a node whose disk is behind what the others have committed", () => {
  it.each([
    { bytes: 0, commands: 1, waits: true },
    { bytes: 1_000, commands: 3, waits: false },
    { bytes: 1_000, commands: 4, waits: true },
  ])(
    "may apply $bytes bytes ahead, and waits with $commands commands: $waits",
    async ({ bytes, commands, waits }) => {
      const { group, leader } = await slowLeader(bytes);
      const begun = group.time.clock.now();
      await group.write(leader, commands);
      expect(group.time.clock.now() - begun >= 50).toBe(waits);
      await group.close();
    },
  );

  it.each([10, 70])(
    "has lost nothing after a crash %d ms into a snapshot of what its log lacked",
    async (afterMs) => {
      const { group, leader } = await slowLeader(10_000);
      await group.settled(leader.node.snapshot());
      await group.pass(200);
      await group.settled(leader.node.propose(set("a")));
      void outcomeOf(leader.node.snapshot());
      await group.pass(afterMs);
      expect(leader.node.stoppedBy).toBeNull();
      await leader.crash();
      await group.pass(100);
      await group.settled(group.start(1));
      await group.until(() => leader.machine.get("a") === "a");
      await group.close();
    },
  );
});
