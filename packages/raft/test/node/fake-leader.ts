import type { Message } from "../../src/index.js";
import type { ForwardProposals } from "../../src/messages.js";
import { FakePeer, Group } from "./group.js";

/** Returns the forwarded proposals that `peer` has received. */
export const getForwards = (peer: FakePeer): ForwardProposals[] =>
  peer.getReceived("ForwardProposals");

/** Creates the response of leader `from` that places the one command of `forward` at index 1. */
export const createForwardResponse = (
  forward: ForwardProposals | undefined,
  from: number,
  term: number,
): Message => ({
  type: "ForwardProposalsResponse",
  group: 0,
  from,
  to: 1,
  term,
  requestId: forward?.requestId ?? 0,
  count: 1,
  firstIndex: 1,
  entryTerm: term,
  rejection: null,
});

/** Opens node 1 as a follower of node 2, which the test plays. */
export async function openWithFakeLeader(
  options = {},
): Promise<{ group: Group; leader: FakePeer; heartbeat: () => void }> {
  const group = new Group({ options });
  const leader = new FakePeer(2, group.hub);
  await group.start(1);
  const heartbeat = (): void =>
    leader.send({
      type: "Heartbeat",
      group: 0,
      from: 2,
      to: 1,
      term: 5,
      commitIndex: 0,
      readRound: 0,
    });
  heartbeat();
  await group.advance(2);
  return { group, leader, heartbeat };
}
