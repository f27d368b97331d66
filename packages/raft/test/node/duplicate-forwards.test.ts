import { describe, expect, it } from "vitest";
import type { Message, PeerNetwork } from "../../src/index.js";
import type { ForwardProposals } from "../../src/messages.js";
import { idsPerProcess, RequestDeduplicator } from "../../src/node/calls/request-deduplicator.js";
import { catchError, FakePeer, Group, set } from "./group.js";

/** Wraps a network to duplicate forwarded proposals and to swap each pair of responses. */
const withDuplicates = (network: PeerNetwork): PeerNetwork => ({
  attach: (group, receiver) => network.attach(group, receiver),
  sendSnapshot: (...args) => network.sendSnapshot(...args),
  send: (to, messages) => {
    const isForward = ({ type }: Message): boolean => type === "ForwardProposals";
    const responses = messages.filter(({ type }) => type === "ForwardProposalsResponse");
    const others = messages.filter((message) => !isForward(message));
    if (responses.length === 2) others.reverse();
    if (others.length > 0) network.send(to, others);
    const forwards = messages.filter(isForward);
    for (const copy of [forwards, forwards]) if (copy.length > 0) network.send(to, copy);
  },
});

/** Opens a group on a duplicating network. `applied` counts the commands that node 2 applied. */
async function open(options = {}): Promise<{ group: Group; applied: () => number }> {
  let applied = 0;
  const group = await Group.open({
    options,
    dependencies: (id, { network, stateMachine }) => {
      const apply: typeof stateMachine.apply = (commands) => {
        if (id === 2) applied += commands.length;
        return stateMachine.apply(commands);
      };
      return { network: withDuplicates(network), stateMachine: { apply } };
    },
  });
  await group.elect(1);
  return { group, applied: () => applied };
}

describe("forwarded proposals that the network duplicates", () => {
  it("applies them once", async () => {
    const { group, applied } = await open();
    expect(await group.waitFor(group.member(2).node.propose(set("a")))).toBeNull();
    await group.advance(50);
    expect(applied()).toBe(1);
    await group.close();
  });

  it("succeeds when the first copy is accepted and the second would not fit", async () => {
    const { group, applied } = await open({ maxUncommittedBytes: 1024, maxEntryBytes: 1024 });
    const outcome = await group.waitFor(
      catchError(group.member(2).node.propose(set("a", "x".repeat(600)))),
    );
    await group.advance(50);
    expect(outcome).toBeNull();
    expect(applied()).toBe(1);
    await group.close();
  });

  it("ignores those from an earlier term, whose leader may have accepted a copy", async () => {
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
    peer.send(forward);
    await group.advance(20);
    expect(node.status().lastIndex).toBe(lastIndex);
    expect(peer.getReceived("ForwardProposalsResponse")).toEqual([]);
    peer.send({ ...forward, term: currentTerm });
    await group.advance(20);
    expect(peer.getReceived("ForwardProposalsResponse")).toMatchObject([
      { count: 1, rejection: null },
    ]);
    await group.close();
  });

  it("accepts them once on a leader that is deposed and elected again", async () => {
    const { group, applied } = await open();
    const [leader, follower] = [group.member(1), group.member(2)];
    await group.waitFor(follower.node.propose(set("a")));
    const sent = follower.sent.flatMap(({ messages }) =>
      messages.filter(({ type }) => type === "ForwardProposals"),
    );
    await group.elect(3);
    await group.elect(1);
    const responses = (): number =>
      leader.sent.flatMap(({ messages }) =>
        messages.filter(({ type }) => type.startsWith("Forward")),
      ).length;
    const before = responses();
    group.hub.connect(2).send(1, sent);
    await group.advance(50);
    expect([applied(), responses() - before]).toEqual([1, 0]);
    await group.close();
  });

  it.each([
    ["crashed", false],
    ["lost its disk", true],
  ])(
    "does not report outcome failed if the leader accepted a copy and then %s",
    async (_what, isWiped) => {
      const group = await Group.open();
      const leader = await group.elect(1);
      const follower = group.member(2);
      leader.sendFilter = ({ type }) => type !== "ForwardProposalsResponse";
      const outcome = catchError(follower.node.propose(set("a")));
      await group.until(() => group.member(3).node.status().lastIndex === 2);
      await leader.crash();
      if (isWiped) leader.wipeDisk();
      await group.start(1);
      leader.sendFilter = () => true;
      const sent = follower.sent.flatMap(({ messages }) =>
        messages.filter(({ type }) => type === "ForwardProposals"),
      );
      expect(sent).toHaveLength(1);
      const copies = group.hub.connect(2);
      copies.send(1, sent);
      await group.until(() => follower.node.leaderId !== 1 && leader.node.leaderId > 1);
      copies.send(1, sent);
      expect(await group.waitFor(outcome)).toMatchObject({ outcome: "unknown" });
      await group.until(() => follower.machine.get("a") === "a");
      await group.close();
    },
  );
});

describe("RequestDeduplicator", () => {
  it("tracks requests separately for each process of each peer", () => {
    const deduplicator = new RequestDeduplicator();
    const [first, second] = [7 * idsPerProcess, 3 * idsPerProcess];
    expect([
      deduplicator.isRepeated(1, first),
      deduplicator.isRepeated(1, first + 1),
      deduplicator.isRepeated(2, first),
    ]).toEqual([false, false, false]);
    expect([deduplicator.isRepeated(1, first + 1), deduplicator.isRepeated(1, first)]).toEqual([
      true,
      true,
    ]);
    // The peer restarts with another id range, and a duplicate from before the restart arrives
    // late.
    expect([
      deduplicator.isRepeated(1, second),
      deduplicator.isRepeated(1, first + 1),
      deduplicator.isRepeated(1, second),
    ]).toEqual([false, true, true]);
  });

  it("recognizes old requests of a process that has sent very many since", () => {
    const deduplicator = new RequestDeduplicator();
    const first = 7 * idsPerProcess;
    for (let made = 0; made < 5; made++)
      expect(deduplicator.isRepeated(1, first + made * (idsPerProcess - 1))).toBe(false);
    expect([deduplicator.isRepeated(1, first), deduplicator.isRepeated(1, first + 1)]).toEqual([
      true,
      true,
    ]);
  });

  it("tracks a bounded number of processes", () => {
    const deduplicator = new RequestDeduplicator();
    for (let process = 0; process < 1_000; process++)
      expect(deduplicator.isRepeated(1, 2 * process * idsPerProcess)).toBe(false);
    expect(deduplicator.isRepeated(1, 2 * 999 * idsPerProcess)).toBe(true);
    expect(deduplicator.isRepeated(1, 0)).toBe(false);
  });
});
