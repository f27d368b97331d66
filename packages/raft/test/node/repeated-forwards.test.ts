import { describe, expect, it } from "vitest";
import type { ForwardProposals, Message, PeerNetwork } from "../../src/index.js";
import { idsPerProcess, RequestDeduplicator } from "../../src/node/calls/request-deduplicator.js";
import { FakePeer, Group, outcomeOf, set } from "./group.js";

/** Says proposals that are passed on twice, as a network may, and lets the second of two answers overtake. */
const repeating = (network: PeerNetwork): PeerNetwork => ({
  attach: (group, receiver) => network.attach(group, receiver),
  sendSnapshot: (...args) => network.sendSnapshot(...args),
  send: (to, messages) => {
    const isForward = ({ type }: Message): boolean => type === "ForwardProposals";
    const answers = messages.filter(({ type }) => type === "ForwardProposalsResponse");
    const others = messages.filter((message) => !isForward(message));
    if (answers.length === 2) others.reverse();
    if (others.length > 0) network.send(to, others);
    const forwards = messages.filter(isForward);
    for (const copy of [forwards, forwards]) if (copy.length > 0) network.send(to, copy);
  },
});

/** A group on such a network. @returns it, and how many commands node 2 has applied. */
async function open(options = {}): Promise<{ group: Group; applied: () => number }> {
  let applied = 0;
  const group = await Group.open({
    options,
    ports: (id, { network, stateMachine }) => {
      const apply: typeof stateMachine.apply = (commands) => {
        if (id === 2) applied += commands.length;
        return stateMachine.apply(commands);
      };
      return { network: repeating(network), stateMachine: { apply } };
    },
  });
  await group.elect(1);
  return { group, applied: () => applied };
}

describe("proposals that were passed on, and that the network repeats", () => {
  it("are applied once", async () => {
    const { group, applied } = await open();
    expect(await group.settled(group.member(2).node.propose(set("a")))).toBeNull();
    await group.pass(50);
    expect(applied()).toBe(1);
    await group.close();
  });

  it("are never said to have failed when the first copy was taken, and the second has no room", async () => {
    const { group, applied } = await open({ maxUncommittedBytes: 1024, maxEntryBytes: 1024 });
    const outcome = await group.settled(
      outcomeOf(group.member(2).node.propose(set("a", "x".repeat(600)))),
    );
    await group.pass(50);
    expect(outcome).toBeNull();
    expect(applied()).toBe(1);
    await group.close();
  });

  it("are not taken if they were sent before this process led: an earlier one may have taken the first copy", async () => {
    const group = new Group({});
    const peer = new FakePeer(3, group.hub);
    for (const id of [1, 2]) await group.start(id);
    const { node } = await group.elect(1);
    const { currentTerm, lastIndex } = node.status();
    const forward: ForwardProposals = {
      type: "ForwardProposals",
      group: 0,
      from: 3,
      to: 1,
      term: currentTerm - 1,
      requestId: 1,
      commands: [set("a")],
    };
    peer.say(forward);
    await group.pass(20);
    expect(node.status().lastIndex).toBe(lastIndex);
    expect(peer.heard("ForwardProposalsResponse")).toEqual([]);
    peer.say({ ...forward, term: currentTerm });
    await group.pass(20);
    expect(peer.heard("ForwardProposalsResponse")).toMatchObject([{ count: 1, rejection: null }]);
    await group.close();
  });

  it("are taken once by a leader that was deposed and leads again", async () => {
    const { group, applied } = await open();
    const [leader, follower] = [group.member(1), group.member(2)];
    await group.settled(follower.node.propose(set("a")));
    const sent = follower.sent.flatMap(({ messages }) =>
      messages.filter(({ type }) => type === "ForwardProposals"),
    );
    await group.elect(3);
    await group.elect(1);
    const answers = (): number =>
      leader.sent.flatMap(({ messages }) =>
        messages.filter(({ type }) => type.startsWith("Forward")),
      ).length;
    const before = answers();
    group.hub.connect(2).send(1, sent);
    await group.pass(50);
    expect([applied(), answers() - before]).toEqual([1, 0]);
    await group.close();
  });

  it.each([
    ["forgotten it in a crash", false],
    ["lost its disk", true],
  ])(
    "are never said to have failed by a leader that took the first copy, and has %s",
    async (_what, isWiped) => {
      const group = await Group.open();
      const leader = await group.elect(1);
      const follower = group.member(2);
      leader.mayPass = ({ type }) => type !== "ForwardProposalsResponse";
      const outcome = outcomeOf(follower.node.propose(set("a")));
      await group.until(() => group.member(3).node.status().lastIndex === 2);
      await leader.crash();
      if (isWiped) leader.forgetDisk();
      await group.start(1);
      leader.mayPass = () => true;
      const sent = follower.sent.flatMap(({ messages }) =>
        messages.filter(({ type }) => type === "ForwardProposals"),
      );
      expect(sent).toHaveLength(1);
      const copies = group.hub.connect(2);
      copies.send(1, sent);
      await group.until(() => follower.node.leaderId !== 1 && leader.node.leaderId > 1);
      copies.send(1, sent);
      expect(await group.settled(outcome)).toMatchObject({ outcome: "unknown" });
      await group.until(() => follower.machine.get("a") === "a");
      await group.close();
    },
  );
});

describe("RequestDeduplicator", () => {
  it("knows the requests of each process of each peer apart", () => {
    const taken = new RequestDeduplicator();
    const [first, second] = [7 * idsPerProcess, 3 * idsPerProcess];
    expect([
      taken.isRepeated(1, first),
      taken.isRepeated(1, first + 1),
      taken.isRepeated(2, first),
    ]).toEqual([false, false, false]);
    expect([taken.isRepeated(1, first + 1), taken.isRepeated(1, first)]).toEqual([true, true]);
    // The peer starts anew, elsewhere, and a copy of what it said before comes late.
    expect([
      taken.isRepeated(1, second),
      taken.isRepeated(1, first + 1),
      taken.isRepeated(1, second),
    ]).toEqual([false, true, true]);
  });

  it("knows the requests of a process that has made very many since", () => {
    const taken = new RequestDeduplicator();
    const first = 7 * idsPerProcess;
    for (let made = 0; made < 5; made++)
      expect(taken.isRepeated(1, first + made * (idsPerProcess - 1))).toBe(false);
    expect([taken.isRepeated(1, first), taken.isRepeated(1, first + 1)]).toEqual([true, true]);
  });

  it("remembers as many processes as can matter, and no more", () => {
    const taken = new RequestDeduplicator();
    for (let process = 0; process < 1_000; process++)
      expect(taken.isRepeated(1, 2 * process * idsPerProcess)).toBe(false);
    expect(taken.isRepeated(1, 2 * 999 * idsPerProcess)).toBe(true);
    expect(taken.isRepeated(1, 0)).toBe(false);
  });
});
