import { describe, expect, it } from "vitest";
import type { InstallSnapshot } from "../../src/index.ts";
import { catchError, FakePeer, Group, set, withVoters } from "./group.ts";

describe("readIndex (thesis §6.4)", () => {
  it("waits on any node until all entries committed before the call are applied", async () => {
    const group = await Group.open();
    const leader = await group.elect(1);
    for (const id of [1, 2, 3]) {
      await group.waitFor(leader.node.propose(set("a", `${id}`)));
      const index = await group.waitFor(group.member(id).node.readIndex());
      expect(index).toBe(leader.node.status().commitIndex);
      expect(group.member(id).machine.get("a")).toBe(`${id}`);
    }
    await group.close();
  });

  it("waits for a lagging state machine", async () => {
    const group = await Group.open();
    const leader = await group.elect(1);
    const follower = group.member(2);
    let end = (): void => undefined;
    const apply = follower.machine.apply.bind(follower.machine);
    follower.machine.apply = (async (commands: Parameters<typeof apply>[0]) => {
      await new Promise<void>((resolve) => {
        end = resolve;
      });
      return apply(commands);
    }) as unknown as typeof apply;
    await group.waitFor(leader.node.propose(set("a")));
    let isRead = false;
    const read = follower.node.readIndex().then(() => {
      isRead = true;
    });
    await group.advance(30);
    expect(isRead).toBe(false);
    end();
    await group.waitFor(read, 3);
    expect(follower.machine.get("a")).toBe("a");
    await group.close();
  });

  it("waits for a restore that starts before the response arrives", async () => {
    let isRestored = true;
    let end = (): void => undefined;
    const group = new Group({
      dependencies: (_id, { stateMachine }) => ({
        stateMachine: {
          apply: (commands) => stateMachine.apply(commands),
          restore: async (chunks) => {
            isRestored = false;
            for await (const _chunk of chunks);
            await new Promise<void>((resolve) => {
              end = resolve;
            });
            isRestored = true;
          },
        },
      }),
    });
    const leader = new FakePeer(2, group.hub);
    const member = await group.start(1);
    const head = { group: 0, from: 2, to: 1, term: 1 } as const;
    const entry = { index: 1, term: 1, kind: "command", data: set("a") } as const;
    leader.send({
      ...head,
      type: "AppendEntries",
      prevLogIndex: 0,
      prevLogTerm: 0,
      entries: [entry],
      leaderCommit: 1,
    });
    await group.until(() => member.node.status().appliedIndex === 1);
    const read = member.node.readIndex().then(() => isRestored);
    await group.until(() => leader.getReceived("ReadIndex").length > 0);
    const offer: InstallSnapshot = {
      ...head,
      type: "InstallSnapshot",
      snapshot: { index: 50, term: 1, configuration: withVoters(1, 2, 3) },
    };
    const chunks = (async function* () {
      yield new Uint8Array(1);
    })();
    await group.waitFor(
      group.hub.connect(2).sendSnapshot(1, offer, chunks, new AbortController().signal),
    );
    await group.until(() => !isRestored);
    const [{ requestId } = { requestId: 0 }] = leader.getReceived("ReadIndex");
    leader.send({ ...head, type: "ReadIndexResponse", requestId, index: 1, rejection: null });
    await group.advance(5);
    end();
    expect(await group.waitFor(read)).toBe(true);
    await group.close();
  });

  it("retries when the request or the response is lost", async () => {
    const group = await Group.open();
    const leader = await group.elect(1);
    const follower = group.member(2);
    for (const [lossy, lost] of [
      [follower, "ReadIndex"],
      [leader, "ReadIndexResponse"],
    ] as const) {
      let losses = 0;
      lossy.sendFilter = ({ type }) => type !== lost || ++losses > 1;
      await group.waitFor(follower.node.readIndex(), 150);
      expect(losses).toBe(2);
      lossy.sendFilter = () => true;
    }
    await group.close();
  });

  it.each([1, 2])(
    "fails only the reads beyond maxPendingReads with BUSY (on node %i, leader 1)",
    async (on) => {
      const group = new Group({ options: { maxPendingReads: 4 } });
      // The follower's limit is higher than the leader's.
      await group.start(1);
      await group.start(2, { maxPendingReads: 6 });
      await group.start(3);
      await group.elect(1);
      const { node } = group.member(on);
      // Use one read per turn, because the reads of a turn share a request.
      group.member(2).sendFilter = group.member(3).sendFilter = ({ type }) =>
        type !== "HeartbeatResponse";
      const requests: Promise<unknown>[] = [];
      for (let turn = 0; turn < 8; turn++) {
        requests.push(catchError(node.readIndex()));
        await group.advance(1);
      }
      group.member(2).sendFilter = group.member(3).sendFilter = () => true;
      const outcomes = await group.waitFor(Promise.all(requests));
      const rejected = outcomes.filter((outcome) => typeof outcome !== "number");
      expect(rejected).toHaveLength(4);
      for (const outcome of rejected)
        expect(outcome).toMatchObject({ code: "OCTOPII_RAFT_BUSY", outcome: "failed" });
      await group.close();
    },
  );

  it("frees the capacity of a read that timed out", async () => {
    const group = await Group.open({ options: { maxPendingReads: 2 } });
    await group.elect(1);
    const { node } = group.member(2);
    for (let round = 0; round < 3; round++) {
      group.member(2).sendFilter = ({ type }) => type !== "ReadIndex";
      const late = await group.waitFor(
        Promise.all([1, 2].map(() => catchError(node.readIndex({ timeoutMs: 30 })))),
      );
      expect(late).toMatchObject([
        { code: "OCTOPII_RAFT_TIMEOUT" },
        { code: "OCTOPII_RAFT_TIMEOUT" },
      ]);
    }
    group.member(2).sendFilter = () => true;
    expect(await group.waitFor(Promise.all([node.readIndex(), node.readIndex()]))).toEqual([1, 1]);
    await group.close();
  });

  it("frees a learner's pending reads when it loses contact with the leader", async () => {
    const group = await Group.open({ options: { maxPendingReads: 3 } });
    const leader = await group.elect(1);
    const { node } = await group.start(4);
    await group.waitFor(leader.node.addLearner(4));
    await group.waitFor(node.readIndex());
    for (let outage = 0; outage < 5; outage++) {
      group.hub.isolate(4);
      const lost = catchError(node.readIndex({ timeoutMs: 1_000 }));
      await group.until(() => node.leaderId === 0);
      expect(await group.waitFor(lost)).toMatchObject({ code: "OCTOPII_RAFT_NOT_LEADER" });
      group.hub.heal();
      await group.until(() => node.leaderId !== 0);
    }
    expect(await group.waitFor(node.readIndex())).toBe(leader.node.status().commitIndex);
    await group.close();
  });

  it("fails with NOT_LEADER when there is no leader", async () => {
    const group = await Group.open();
    const rejected = await group.waitFor(catchError(group.member(1).node.readIndex()), 3);
    expect(rejected).toMatchObject({
      code: "OCTOPII_RAFT_NOT_LEADER",
      outcome: "failed",
      details: { leaderId: 0 },
    });
    await group.close();
  });

  it("serves a lease read but no quorum read on a briefly isolated leader", async () => {
    const group = await Group.open({ options: { leaseReads: true } });
    // Nodes grant no votes for one election timeout after they start.
    await group.advance(110);
    const leader = await group.elect(1);
    await group.advance(30);
    group.hub.isolate(1);
    await group.waitFor(leader.node.readIndex({ lease: true }), 3);
    const rejected = await group.waitFor(catchError(leader.node.readIndex({ timeoutMs: 60 })));
    expect(rejected).toMatchObject({ code: "OCTOPII_RAFT_TIMEOUT", outcome: "failed" });
    await group.close();
  });

  it("sends one request per turn, and never adds a read to an earlier request", async () => {
    const group = new Group({});
    const leader = new FakePeer(2, group.hub);
    const { node } = await group.start(1);
    const head = { group: 0, from: 2, to: 1, term: 1 } as const;
    const entry = { index: 1, term: 1, kind: "command", data: set("a") } as const;
    leader.send({
      ...head,
      type: "AppendEntries",
      prevLogIndex: 0,
      prevLogTerm: 0,
      entries: [entry],
      leaderCommit: 1,
    });
    const lead = async (milliseconds: number): Promise<void> => {
      for (let passed = 0; passed < milliseconds; passed += 5) {
        leader.send({ ...head, type: "Heartbeat", commitIndex: 1, readRound: 0 });
        await group.advance(5);
      }
    };
    const requests = (): number[] =>
      leader.getReceived("ReadIndex").map(({ requestId }) => requestId);
    await lead(5);
    const early = Promise.all(Array.from({ length: 50 }, () => node.readIndex()));
    await lead(90);
    const [first = 0, ...others] = requests();
    expect(others).toEqual([]);
    // Start a read in every turn, including the one in which the first request is retried.
    const late: Promise<unknown>[] = [];
    while (requests().length - late.length < 2) {
      leader.send({ ...head, type: "Heartbeat", commitIndex: 1, readRound: 0 });
      group.time.advance(1);
      late.push(catchError(node.readIndex()));
      await group.advance(1);
    }
    expect(requests().filter((id) => id === first)).toHaveLength(2);
    leader.send({
      ...head,
      type: "ReadIndexResponse",
      requestId: first,
      index: 1,
      rejection: null,
    });
    expect(await group.waitFor(early)).toEqual(Array.from({ length: 50 }, () => 1));
    await group.close();
    expect(await Promise.all(late)).toEqual(
      late.map(() => expect.objectContaining({ code: "OCTOPII_RAFT_STOPPED" })),
    );
  });

  it("uses one heartbeat round for all reads of a turn", async () => {
    const group = await Group.open();
    const leader = await group.elect(1);
    await group.advance(1);
    leader.sent.length = 0;
    const reads = Promise.all(Array.from({ length: 50 }, () => leader.node.readIndex()));
    await group.waitFor(reads, 5);
    const rounds = leader.sent.flatMap(({ to, messages }) =>
      messages.flatMap((m) => (to === 2 && m.type === "Heartbeat" ? [m.readRound] : [])),
    );
    expect(new Set(rounds.filter((round) => round > 0)).size).toBe(1);
    await group.close();
  });
});

describe("a flood of messages", () => {
  it("drops only the messages that do not fit the inbox", async () => {
    const group = new Group({});
    for (const id of [1, 2, 3]) await group.start(id);
    const leader = await group.elect(1);
    const peer = group.hub.connect(2);
    const head = { group: 0, from: 2, to: 1, term: 1 } as const;
    const stale = Array.from(
      { length: 16_384 + 990 },
      (_, readRound) => ({ ...head, type: "HeartbeatResponse", readRound }) as const,
    );
    const before = leader.count("drop");
    peer.send(1, stale);
    await group.advance(2);
    // 16,384 messages reached the core. The rest count as dropped.
    expect(leader.count("drop") - before).toBe(990);
    await group.write(leader, 3);
    await group.close();
  });
});
