import { expect, it } from "vitest";
import { Group } from "./group.ts";

it("ignores repeated campaign() calls during a campaign", async () => {
  const group = new Group({ options: { electionTicks: 1_000 } });
  // The other nodes are not running, so the campaign gets no response.
  const alone = await group.start(1);
  for (let turn = 0; turn < 10; turn++) {
    alone.node.campaign();
    await group.advance(1);
  }
  expect(alone.events.filter(({ type }) => type === "campaign")).toHaveLength(1);
  expect(alone.node.status().role).toBe("preCandidate");
  await group.close();
});

it("does not call membershipApplied when only the leader changes", async () => {
  const received: number[] = [];
  const stateMachine = {
    apply: () => [],
    membershipApplied: ({ length }: readonly unknown[]) => void received.push(length),
  };
  const group = await Group.open({ dependencies: (id) => (id === 2 ? { stateMachine } : {}) });
  await group.elect(1);
  await group.elect(2);
  expect(received).toEqual([1]);
  await group.close();
});
