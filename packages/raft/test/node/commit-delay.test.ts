import { describe, expect, it } from "vitest";
import { Group, type Member, set } from "./group.ts";

/** Proposes `count` commands, each after the result of the previous one. */
async function proposeInSequence(member: Member, count: number): Promise<void> {
  for (let i = 0; i < count; i++) await member.node.propose(set(`key ${i}`));
}

async function openGroup(): Promise<{ group: Group; leader: Member; getLag: () => number }> {
  const group = await Group.open();
  const leader = await group.elect();
  const getCommitIndex = (id: number): number => group.member(id).node.status().commitIndex;
  return { group, leader, getLag: () => getCommitIndex(1) - getCommitIndex(3) };
}

describe("the commit index", () => {
  it("travels with the next command, so a command costs two messages per follower", async () => {
    const { group, leader } = await openGroup();
    await group.waitFor(proposeInSequence(leader, 6));
    for (const id of [1, 2, 3]) group.member(id).sent.length = 0;
    await group.waitFor(proposeInSequence(leader, 50));
    const messages = [1, 2, 3]
      .flatMap((id) => group.member(id).sent.flatMap((batch) => batch.messages))
      .filter(({ type }) => type.startsWith("AppendEntries"));
    expect(messages).toHaveLength(50 * 4);
    await group.close();
  });

  it("is applied by a follower only after the write of those entries has started", async () => {
    const appliedAtWrite: number[] = [];
    const group: Group = await Group.open({
      dependencies: (id, { storage, scheduler }) => ({
        storage: {
          load: (...args) => storage.load(...args),
          read: (...args) => storage.read(...args),
          compact: (...args) => storage.compact(...args),
          install: (...args) => storage.install(...args),
          // Like the WAL, this storage starts a write after the turn that requested it.
          append: (...args) =>
            new Promise((resolve) =>
              scheduler.nextTurn(() => {
                if (id === 3) appliedAtWrite.push(group.member(3).node.status().appliedIndex);
                resolve(storage.append(...args));
              }),
            ),
        },
      }),
    });
    const leader = await group.elect();
    await group.waitFor(proposeInSequence(leader, 10));
    expect(appliedAtWrite.at(-1)).toBe(leader.node.status().lastIndex - 2);
    await group.close();
  });

  it("is sent within 5 ms after the last of several commands", async () => {
    const { group, leader, getLag } = await openGroup();
    await group.waitFor(proposeInSequence(leader, 6));
    expect(getLag()).toBe(1);
    await group.advance(5);
    expect(getLag()).toBe(0);
    await group.close();
  });

  it("is sent immediately after an isolated command", async () => {
    const { group, leader, getLag } = await openGroup();
    await group.waitFor(proposeInSequence(leader, 6));
    await group.advance(6);
    await group.waitFor(proposeInSequence(leader, 1));
    await group.advance(1);
    expect(getLag()).toBe(0);
    await group.close();
  });

  it("is sent immediately after a follower has requested a read index", async () => {
    const { group, leader, getLag } = await openGroup();
    await group.waitFor(group.member(3).node.readIndex());
    await group.waitFor(proposeInSequence(leader, 6));
    await group.advance(1);
    expect(getLag()).toBe(0);
    await group.close();
  });
});
