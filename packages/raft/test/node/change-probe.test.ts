import { expect, it } from "vitest";
import type { ConfigurationChange } from "../../src/index.ts";
import { catchError, Group } from "./group.ts";

type Steps = ConfigurationChange["changes"];
const promotion = { type: "addVoter", nodeId: 4 } as const;
const removal = { type: "removeNode", nodeId: 2 } as const;

async function start() {
  const group = await Group.open({ options: { checkQuorum: false } });
  const { node } = await group.elect(1);
  await group.start(4);
  await group.waitFor(node.addLearner(4));
  await group.advance(50);
  return { group, node };
}

it.each<[string, Steps, number[]]>([
  ["removal", [removal], [3]],
  ["demotion", [{ type: "addLearner", nodeId: 2 }], [3]],
  ["promotion", [promotion], [3, 4]],
  ["replacement", [promotion, removal], [3, 4]],
  ["update", [{ type: "updateNode", nodeId: 2 }], [2, 3]],
])("rejects a change whose quorum has just crashed: %s", async (_name, changes, crashed) => {
  const { group, node } = await start();
  const { lastIndex } = node.status();
  for (const id of crashed) await group.member(id).crash();
  const change = node.changeMembership({ transition: "auto", changes });
  expect(await group.waitFor(catchError(change))).toMatchObject({
    outcome: "failed",
    details: { rejection: "wouldLoseQuorum" },
  });
  expect(node.status().lastIndex).toBe(lastIndex);
  await group.close();
});

it("accepts a change whose first heartbeats were lost", async () => {
  const { group, node } = await start();
  group.hub.isolate(1);
  const change = node.removeMember(2);
  await group.advance(30);
  group.hub.heal();
  expect((await group.waitFor(change)).voters).toEqual([1, 3]);
  await group.close();
});

it("changes nothing if the deadline passes before the voters respond", async () => {
  const { group, node } = await start();
  group.hub.isolate(1);
  expect(await group.waitFor(catchError(node.removeMember(2, { timeoutMs: 30 })))).toMatchObject({
    code: "OCTOPII_RAFT_TIMEOUT",
    outcome: "failed",
    message: expect.stringContaining("voters to respond"),
  });
  await group.close();
});
