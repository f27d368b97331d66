import { expect, it } from "vitest";
import { TestReplica } from "./cluster.ts";
import { createLeader } from "./leader.ts";
import { heartbeat } from "./messages.ts";

it("reports a leader that arrives with a new term once, also if it led before", () => {
  const replica = new TestReplica(1);
  const leaders = [2, 3, 3].map((leaderId, i) => ({ type: "leader", term: i + 1, leaderId }));
  for (const { term, leaderId } of leaders)
    for (let i = 0; i < 2; i++) replica.receiveAndSync(heartbeat({ from: leaderId, to: 1, term }));
  expect(replica.traced("leader")).toEqual(leaders);
});

it("reports the loss of the leader once, however many campaigns follow", () => {
  const replica = new TestReplica(1);
  replica.receiveAndSync(heartbeat({ from: 2, to: 1, term: 1 }));
  for (let i = 0; i < 100; i++) replica.step({ ticks: 1 });
  expect(replica.traced("leader")).toMatchObject([{ leaderId: 2 }, { leaderId: 0 }]);
});

it("reports the node's own election, and that it steps down", () => {
  const replica = createLeader();
  for (let i = 0; i < 20; i++) replica.step({ ticks: 1 });
  expect(replica.traced("leader")).toMatchObject([{ leaderId: 1 }, { leaderId: 0 }]);
});
