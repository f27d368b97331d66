import { describe, expect, it } from "vitest";
import { Group } from "./group.js";

describe("a read that waits for a follower's state machine", () => {
  it("waits for the restore as well that is to follow its batch", async () => {
    const group = await Group.open({ options: { trailingEntries: 0 } });
    const leader = await group.elect();
    await group.member(3).crash();
    const pause = (milliseconds: number): Promise<void> =>
      new Promise((resolve) => void group.time.scheduler.setTimer(milliseconds, resolve));
    const { node, machine } = await group.start(3, {}, ({ stateMachine }) => ({
      stateMachine: {
        apply: (commands) => pause(200).then(() => stateMachine.apply(commands)),
        restore: (chunks) => pause(50).then(() => stateMachine.restore?.(chunks)),
      },
    }));
    await group.write(leader, 1);
    await group.pass(20);
    const read = node.readIndex();
    await group.pass(5);
    group.hub.isolate(3);
    await group.write(leader, 1, "later");
    await group.settled(leader.node.snapshot());
    await group.pass(5);
    group.hub.heal();
    await group.settled(read);
    expect(machine.get("later 0")).toBe("later 0");
  });

  it("ends when the follower, which was removed, hears of no leader any more", async () => {
    const group = await Group.open();
    await group.settled((await group.elect()).node.removeMember(3));
    await expect(group.settled(group.member(3).node.readIndex(), 250)).rejects.toMatchObject({
      code: "OCTOPII_RAFT_NOT_MEMBER",
    });
  });
});
