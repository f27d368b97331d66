import { describe, expect, it } from "vitest";
import { createRecordingLogger, Group, withVoters } from "./group.ts";

/** Three voters with storage IDs. Each start of a node uses a new one. */
async function open(mayReplace: () => boolean) {
  const { logger, warnings } = createRecordingLogger();
  let starts = 0;
  const group = await Group.open({
    writeMs: 3,
    identity: () => ({ storageId: ++starts, mayReplace }),
    dependencies: () => ({ logger }),
  });
  const { id, node } = await group.elect();
  const replaceDisk = async (member: number): Promise<void> => {
    await group.member(member).crash();
    group.member(member).wipeDisk();
    await group.start(member);
  };
  return { group, node, follower: (id % 3) + 1, warnings, replaceDisk };
}

describe("a node with a storage ID", () => {
  it.each([0, 20, 30, 40, 50])("completes membership changes %i ms into a move", async (ms) => {
    const { group, node, follower, replaceDisk } = await open(() => true);
    await group.start(4);
    await group.advance(50);
    await replaceDisk(follower);
    await group.advance(ms);
    await group.waitFor(node.addVoter(4));
    await group.advance(100);
    expect(node.status().configuration).toMatchObject({
      voters: [1, 2, 3, 4],
      storageIds: { [follower]: 5, 4: 4 },
    });
  });

  it("warns about a learner's new directory, and promotes it only once it is recorded", async () => {
    let isAtAddress = false;
    const { group, node, warnings, replaceDisk } = await open(() => isAtAddress);
    await group.start(4);
    await group.waitFor(node.addLearner(4));
    await group.advance(100);
    await replaceDisk(4);
    const promoted = node.addVoter(4);
    await group.advance(300);
    expect(node.status().configuration.learners).toEqual([4]);
    expect(warnings).toMatchObject([
      { fields: { peer: 4 }, message: expect.stringContaining("check the address") },
    ]);
    isAtAddress = true;
    expect(await group.waitFor(promoted)).toMatchObject({ learners: [], storageIds: { 4: 5 } });
  });

  it.each([
    { storageId: 0 },
    { storageId: 2 ** 53 },
    { initialConfiguration: { ...withVoters(1), storageIds: { 1: 1 } } },
  ])("does not open with %j", async (identity) => {
    await expect(Group.open({ identity: () => identity })).rejects.toThrow(/storageId/);
  });
});
