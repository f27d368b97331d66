import { describe, expect, it } from "vitest";
import type { Message } from "../../src/index.ts";
import { group, TestCluster, TestReplica } from "./cluster.ts";
import { createLeader, paperOptions } from "./leader.ts";
import {
  accepted,
  append,
  heartbeat,
  heartbeatResponse,
  only,
  requestVote,
  vote,
} from "./messages.ts";

const options = paperOptions;
const follower = (term: number): TestReplica =>
  new TestReplica(1, { options, hardState: { currentTerm: term } });

function candidate(term: number): TestReplica {
  const replica = follower(term - 1);
  replica.step({ campaign: true });
  replica.sync();
  return replica;
}

describe("Raft §5.1, terms", () => {
  const later = { from: 2, to: 1, term: 5 };
  const messages: Record<string, Message> = {
    AppendEntries: append(later, [0, 0], []),
    AppendEntriesResponse: accepted(later, 0),
    Heartbeat: heartbeat(later),
    HeartbeatResponse: heartbeatResponse(later),
    RequestVote: requestVote(later),
    RequestVoteResponse: vote(later, false),
  };

  it.each(Object.entries(messages))(
    "§5.1: adopts a higher term from %s in every role",
    (_, message) => {
      for (const replica of [
        follower(1),
        candidate(2),
        createLeader({ options, hardState: { currentTerm: 1 } }),
      ]) {
        replica.receiveAndSync(message);
        expect(replica.status).toMatchObject({ currentTerm: 5, role: "follower" });
        expect(replica.disk.hardState.currentTerm).toBe(5);
      }
    },
  );

  it("§5.1: steps down immediately on seeing a higher term", () => {
    const replica = createLeader({ options });
    replica.receive(heartbeatResponse({ from: 2, to: 1, term: 7 }));
    expect(replica.status).toMatchObject({ role: "follower", currentTerm: 7, leaderId: 0 });
  });

  it("§5.1: rejects a stale request with the current term and changes nothing", () => {
    const stale = { from: 2, to: 1, term: 4 };
    for (const message of [
      append(stale, [0, 0], [4]),
      heartbeat(stale),
      requestVote(stale, 9, 4),
    ]) {
      const replica = follower(5);
      const type = message.type === "RequestVote" ? "RequestVoteResponse" : "AppendEntriesResponse";
      expect(replica.receiveAndSync(message)).toMatchObject([{ type, term: 5 }]);
      expect(replica.status).toMatchObject({
        currentTerm: 5,
        lastIndex: 0,
        votedFor: 0,
        leaderId: 0,
      });
    }
  });

  it("§5.1: never lowers the current term, even across a restart", () => {
    const replica = follower(1);
    replica.receiveAndSync(heartbeat({ from: 2, to: 1, term: 6 }));
    replica.restart();
    replica.receiveAndSync(heartbeat({ from: 2, to: 1, term: 3 }));
    expect(replica.status.currentTerm).toBe(6);
  });
});

describe("Raft §5.2, leader election", () => {
  it("§5.2: starts as a follower", () => {
    expect(new TestReplica(1).status).toMatchObject({ role: "follower", leaderId: 0 });
  });

  it("§5.2: stays a follower while it receives leader messages or grants votes", () => {
    const replica = follower(1);
    const messages = [
      heartbeat({ from: 2, to: 1, term: 1 }),
      append({ from: 2, to: 1, term: 1 }, [0, 0], []),
      requestVote({ from: 3, to: 1, term: 2 }),
    ];
    for (const message of messages) {
      replica.step({ ticks: 10 });
      replica.receiveAndSync(message);
    }
    replica.step({ ticks: 10 });
    expect(replica.status).toMatchObject({ role: "follower", votedFor: 3 });
    replica.step({ ticks: 1 });
    expect(replica.status.role).toBe("candidate");
  });

  it("§5.2: resets the election timer when it grants a vote in the current term", () => {
    const replica = follower(2);
    replica.step({ ticks: 10 });
    expect(replica.receiveAndSync(requestVote({ from: 3, to: 1, term: 2 }))).toMatchObject([
      { granted: true },
    ]);
    replica.step({ ticks: 10 });
    expect(replica.status.role).toBe("follower");
  });

  it("§5.2: does not reset the election timer when it rejects a vote", () => {
    const replica = new TestReplica(1, { options, log: [1, 2] });
    replica.step({ ticks: 10 });
    expect(
      only(
        "RequestVoteResponse",
        replica.receiveAndSync(requestVote({ from: 3, to: 1, term: 2 }, 5, 1)),
      ),
    ).toMatchObject([{ granted: false }]);
    replica.step({ ticks: 1 });
    expect(replica.status.role).toBe("candidate");
  });

  it("§5.2: sends periodic heartbeats to all followers", () => {
    const leader = createLeader({
      options: { ...options, heartbeatTicks: 2 },
      configuration: group([1, 2, 3, 4, 5]),
    });
    expect(only("Heartbeat", leader.step({ ticks: 1 }))).toEqual([]);
    for (let beat = 0; beat < 5; beat++) {
      expect(only("Heartbeat", leader.step({ ticks: 1 })).map(({ to }) => to)).toEqual([
        2, 3, 4, 5,
      ]);
      leader.step({ ticks: 1 });
    }
  });

  it("§5.2: increments the term, votes for itself and requests votes on timeout", () => {
    const replica = new TestReplica(1, {
      options,
      log: [1, 2],
      configuration: group([1, 2, 3, 4, 5]),
    });
    replica.step({ ticks: 11 });
    expect(replica.status).toMatchObject({
      role: "candidate",
      currentTerm: 3,
      votedFor: 1,
      leaderId: 0,
    });
    const requests = only("RequestVote", replica.sync());
    expect(requests).toMatchObject(
      [2, 3, 4, 5].map((to) => requestVote({ from: 1, to, term: 3 }, 2, 2)),
    );
  });

  const outcomes: [voters: number, granted: number[], rejected: number[], role: string][] = [
    [1, [], [], "leader"],
    [3, [2], [], "leader"],
    [3, [2], [3], "leader"],
    [3, [], [3], "candidate"],
    [3, [], [2, 3], "follower"],
    [5, [2], [], "candidate"],
    [5, [2, 3], [4, 5], "leader"],
    [5, [2], [3, 4, 5], "follower"],
    [4, [2], [3], "candidate"],
    [4, [2, 3], [], "leader"],
    [2, [], [], "candidate"],
  ];
  it.each(outcomes)(
    "§5.2: with %i voters, votes from %j and rejections from %j, becomes a %s",
    (size, granted, rejected, role) => {
      const replica = new TestReplica(1, {
        options,
        configuration: group(Array.from({ length: size }, (_, i) => i + 1)),
      });
      replica.step({ campaign: true });
      replica.sync();
      for (const from of granted) replica.receiveAndSync(vote({ from, to: 1, term: 1 }));
      for (const from of rejected) replica.receiveAndSync(vote({ from, to: 1, term: 1 }, false));
      expect(replica.status).toMatchObject({ role, currentTerm: 1 });
    },
  );

  it("§5.2: counts only the first response of each voter", () => {
    const replica = new TestReplica(1, { options, configuration: group([1, 2, 3, 4, 5]) });
    replica.step({ campaign: true });
    replica.sync();
    replica.receiveAndSync(
      vote({ from: 2, to: 1, term: 1 }),
      vote({ from: 2, to: 1, term: 1 }),
      vote({ from: 2, to: 1, term: 1 }),
    );
    expect(replica.status.role).toBe("candidate");
    replica.receiveAndSync(
      vote({ from: 3, to: 1, term: 1 }, false),
      vote({ from: 3, to: 1, term: 1 }, true),
    );
    expect(replica.status.role).toBe("candidate");
  });

  it("§5.2: votes for at most one candidate per term, first come, first served", () => {
    const voter = follower(0);
    const responses = voter.receiveAndSync(
      requestVote({ from: 2, to: 1, term: 1 }),
      requestVote({ from: 3, to: 1, term: 1 }),
    );
    expect(responses).toMatchObject([
      vote({ from: 1, to: 2, term: 1 }),
      vote({ from: 1, to: 3, term: 1 }, false),
    ]);
    expect(voter.receiveAndSync(requestVote({ from: 3, to: 1, term: 2 }))).toMatchObject([
      vote({ from: 1, to: 3, term: 2 }),
    ]);
  });

  it("§5.2 (departure): rejects vote requests for a term whose leader is known", () => {
    const voter = follower(0);
    voter.receiveAndSync(heartbeat({ from: 2, to: 1, term: 1 }));
    expect(voter.status).toMatchObject({ votedFor: 0, leaderId: 2 });
    expect(voter.receiveAndSync(requestVote({ from: 3, to: 1, term: 1 }, 9, 1))).toMatchObject([
      { granted: false },
    ]);
  });

  it("§5.5 (departure): repeats lost vote requests only in the next election", () => {
    const replica = candidate(1);
    expect(only("RequestVote", [...replica.step({ ticks: 10 }), ...replica.sync()])).toEqual([]);
    replica.step({ ticks: 1 });
    expect(only("RequestVote", replica.sync())).toMatchObject(
      [2, 3].map((to) => ({ to, term: 2 })),
    );
  });

  it("§5.2: sends appends to all followers immediately after winning", () => {
    const replica = follower(0);
    replica.step({ campaign: true });
    replica.sync();
    expect(
      only("AppendEntries", replica.receive(vote({ from: 2, to: 1, term: 1 }))).map(({ to }) => to),
    ).toEqual([2, 3]);
  });

  it("§5.2: follows a leader of the same or a later term as a candidate", () => {
    for (const term of [2, 3]) {
      const replica = candidate(2);
      replica.receiveAndSync(append({ from: 2, to: 1, term }, [0, 0], []));
      expect(replica.status).toMatchObject({ role: "follower", currentTerm: term, leaderId: 2 });
    }
    const replica = candidate(2);
    replica.receiveAndSync(append({ from: 2, to: 1, term: 1 }, [0, 0], []));
    expect(replica.status).toMatchObject({ role: "candidate", currentTerm: 2 });
  });

  it("§5.2: starts a new election in the next term after a split vote", () => {
    const replica = candidate(1);
    replica.step({ ticks: 10 });
    expect(replica.status.currentTerm).toBe(1);
    replica.step({ ticks: 1 });
    expect(replica.status).toMatchObject({ role: "candidate", currentTerm: 2, votedFor: 1 });
    expect(only("RequestVote", replica.sync()).map(({ term }) => term)).toEqual([2, 2]);
    // Votes from the previous election do not count.
    replica.receiveAndSync(vote({ from: 2, to: 1, term: 1 }));
    expect(replica.status.role).toBe("candidate");
  });

  it("§5.2: resolves a split vote through different timeouts", () => {
    const cluster = new TestCluster(4, options);
    // Both campaign before either request arrives, so each gets one vote besides its own.
    const requests = [1, 2].flatMap((id) => [
      ...cluster.at(id).step({ campaign: true }),
      ...cluster.at(id).sync(),
    ]);
    const [first, second] = [
      requests.filter(({ from, to }) => from === 1 && to === 3),
      requests.filter(({ from, to }) => from === 2 && to === 4),
    ];
    cluster.drain([...first, ...second]);
    expect([1, 2].map((id) => cluster.at(id).status.role)).toEqual(["candidate", "candidate"]);
    cluster.tick(11);
    expect(cluster.leader).toMatchObject({ id: 1 });
    expect(cluster.leader.status.currentTerm).toBe(2);
  });
});
