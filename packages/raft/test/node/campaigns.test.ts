import { expect, it } from "vitest";
import { Group } from "./group.js";

it("a campaign under way is not begun anew by whoever says so again and again", async () => {
  const group = new Group({ options: { electionTicks: 1_000 } });
  // Nobody answers it.
  const alone = await group.start(1);
  for (let turn = 0; turn < 10; turn++) {
    alone.node.campaign();
    await group.pass(1);
  }
  expect(alone.events.filter(({ type }) => type === "campaign")).toHaveLength(1);
  expect(alone.node.status().role).toBe("preCandidate");
  await group.close();
});

it("tells a state machine of no change of the membership when only the leader has changed", async () => {
  const told: number[] = [];
  const stateMachine = {
    apply: () => [],
    membershipApplied: ({ length }: readonly unknown[]) => void told.push(length),
  };
  const group = await Group.open({ ports: (id) => (id === 2 ? { stateMachine } : {}) });
  await group.elect(1);
  await group.elect(2);
  expect(told).toEqual([1]);
  await group.close();
});
