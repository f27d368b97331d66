import { createRandom } from "@octopii/testing";
import { describe, expect, it } from "vitest";
import { catchError, FakePeer, Group } from "./group.js";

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

it("uses new request ids after each restart, even with the same random seed", async () => {
  const group = new Group({ dependencies: () => ({ random: createRandom("same") }) });
  const leader = new FakePeer(2, group.hub);
  for (let start = 0; start < 3; start++) {
    const member = await group.start(1);
    leader.send({
      type: "Heartbeat",
      group: 0,
      from: 2,
      to: 1,
      term: 5,
      commitIndex: 0,
      readRound: 0,
    });
    await group.advance(2);
    void catchError(member.node.readIndex());
    await group.advance(2);
    await member.crash();
  }
  expect(new Set(leader.getReceived("ReadIndex").map(({ requestId }) => requestId)).size).toBe(3);
});
