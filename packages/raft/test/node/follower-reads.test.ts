import { createRandom } from "@octopii/testing";
import { describe, expect, it } from "vitest";
import type { Commit } from "../../src/index.ts";
import { catchError, FakePeer, Group, set } from "./group.ts";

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

describe("waitForCommit", () => {
  it("applies an entry whose commit no message has announced", async () => {
    const group = new Group({});
    const leader = new FakePeer(2, group.hub);
    const { node, machine } = await group.start(1);
    const entries = [
      { index: 1, term: 5, kind: "noop", data: new Uint8Array() },
      { index: 2, term: 5, kind: "command", data: set("a") },
    ] as const;
    const position = { prevLogIndex: 0, prevLogTerm: 0, leaderCommit: 0 };
    leader.send({ type: "AppendEntries", group: 0, from: 2, to: 1, term: 5, ...position, entries });
    await group.advance(10);
    expect(machine.get("a")).toBeNull();
    const commit = { index: 2, term: 5 };
    expect(await group.waitFor(node.waitForCommit(commit))).toBe(commit.index);
    expect(machine.get("a")).toBe("a");
    // The core has not been told of that apply yet.
    expect(await node.waitForCommit(commit)).toBe(commit.index);
  });

  it("waits for an entry that has not arrived, and refuses a value of another shape", async () => {
    const group = await Group.open();
    const leader = await group.elect();
    const { node, machine } = group.member(3);
    group.hub.isolate(3);
    await group.waitFor(leader.node.propose(set("a")));
    const commit = leader.node.lastCommit as Commit;
    const late = group.waitFor(node.waitForCommit(commit, { timeoutMs: 20 }));
    await expect(late).rejects.toMatchObject({ code: "OCTOPII_RAFT_TIMEOUT" });
    await expect(node.waitForCommit(node.lastCommit as Commit)).rejects.toThrow(TypeError);
    group.hub.heal();
    await group.waitFor(node.waitForCommit(commit));
    expect(machine.get("a")).toBe("a");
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
