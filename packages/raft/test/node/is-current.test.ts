import { describe, expect, it } from "vitest";
import { Group, set } from "./group.ts";

describe("isCurrent", () => {
  it("is false on every node of several voters", async () => {
    const group = await Group.open();
    await group.elect(1);
    expect([1, 2, 3].map((id) => group.member(id).node.isCurrent)).toEqual([false, false, false]);
    await group.close();
  });

  it("is true on a sole voter from the first commit of its term until it closes", async () => {
    const group = await Group.open({ voters: [1], writeMs: 5 });
    const member = group.member(1);
    await group.until(() => member.isLeader);
    expect(member.node.isCurrent).toBe(false);
    await group.advance(30);
    const { node } = member;
    expect(node.isCurrent).toBe(true);
    await group.close();
    expect(node.isCurrent).toBe(false);
  });

  it("is false while a committed entry is not applied", async () => {
    const group = await Group.open({ voters: [1] });
    const { node, machine } = await group.elect(1);
    let resume: (() => void) | undefined;
    const apply = machine.apply.bind(machine);
    machine.apply = (async (commands: Parameters<typeof apply>[0]) => {
      await new Promise<void>((resolve) => {
        resume = resolve;
      });
      return apply(commands);
    }) as unknown as typeof apply;
    const proposal = node.propose(set("a"));
    await group.until(() => resume !== undefined);
    expect(node.isCurrent).toBe(false);
    resume?.();
    await group.waitFor(proposal);
    await group.advance(20);
    expect(node.isCurrent).toBe(true);
    await group.close();
  });

  it("stays true beside a learner, and ends with its promotion", async () => {
    const group = await Group.open({ voters: [1] });
    const { node } = await group.elect(1);
    const learner = await group.start(2);
    await group.waitFor(node.addLearner(2));
    await group.advance(20);
    expect([node.isCurrent, learner.node.isCurrent]).toEqual([true, false]);
    await group.waitFor(node.addVoter(2));
    expect(node.isCurrent).toBe(false);
    await group.close();
  });
});
