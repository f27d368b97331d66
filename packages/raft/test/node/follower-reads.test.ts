import { describe, expect, it } from "vitest";
import { Group } from "./group.js";

describe("a read that waits for a follower's state machine", () => {
  it("also waits for a restore that follows the current batch", async () => {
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
    await group.advance(20);
    const read = node.readIndex();
    await group.advance(5);
    group.hub.isolate(3);
    await group.write(leader, 1, "later");
    await group.waitFor(leader.node.snapshot());
    await group.advance(5);
    group.hub.heal();
    await group.waitFor(read);
    expect(machine.get("later 0")).toBe("later 0");
  });

  it("fails with NOT_MEMBER when the removed follower loses its leader", async () => {
    const group = await Group.open();
    await group.waitFor((await group.elect()).node.removeMember(3));
    await expect(group.waitFor(group.member(3).node.readIndex(), 250)).rejects.toMatchObject({
      code: "OCTOPII_RAFT_NOT_MEMBER",
    });
  });
});
