import { expect, it } from "vitest";
import { Group } from "./group.ts";

// Callers compare the applied indexes of several nodes to find the newest member list.
it("reports the configuration as of the applied index, before the core's next step", async () => {
  const group = await Group.open();
  const leader = await group.elect(1);
  await group.waitFor(leader.node.addLearner(4));
  await group.waitFor(leader.node.removeMember(3));
  await group.write(leader, 5);
  const { appliedIndex, configuration, configurationIndex } = leader.node.status();

  const views: object[] = [];
  const joiner = await group.start(4, {}, ({ stateMachine }) => ({
    stateMachine: {
      apply: (commands) => stateMachine.apply(commands),
      onApplied: () => {
        const { node } = group.member(4);
        views.push({ ...node.status(), members: [1, 2, 3, 4].filter((id) => node.isMember(id)) });
      },
    },
  }));
  await group.until(() => joiner.node.status().appliedIndex === appliedIndex);
  // The commands that follow the change form a batch of their own.
  expect(views).toMatchObject([
    { appliedIndex: 4, configuration, configurationIndex, members: [1, 2, 4] },
    { appliedIndex, configuration, configurationIndex, members: [1, 2, 4] },
  ]);
  await group.close();
});

it("reports the configuration of a later snapshot", async () => {
  const group = await Group.open({ options: { trailingEntries: 0 } });
  const leader = await group.elect(1);
  const { node } = group.member(3);
  await group.waitFor(leader.node.addLearner(4));
  await group.until(() => node.isMember(4));

  group.hub.isolate(3);
  await group.waitFor(leader.node.removeMember(4));
  await group.advance(500);
  await group.waitFor(leader.node.snapshot());
  group.hub.heal();
  await group.until(() => group.member(3).count("restored") === 1);
  expect(node.status().configuration.learners).toEqual([]);
  expect(node.isMember(4)).toBe(false);
  await group.close();
});
