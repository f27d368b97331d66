import { describe, expect, it } from "vitest";
import {
  type ConfigurationChange,
  createStateTrace,
  type MemberChange,
  type Message,
  type StateTraceEvent,
} from "../../src/index.js";
import { Group, Member } from "../node/group.js";
import { SeededRandom } from "../property/seeded-random.js";
import { findViolations } from "./trace-rules.js";
import { TracedGroup } from "./traced-group.js";

const change = (
  ...changes: MemberChange[]
): { change: ConfigurationChange; mustKeepQuorum: boolean } => {
  return { change: { transition: "auto", changes }, mustKeepQuorum: false };
};

/** Formats an event as its node and name, plus the type, sender and receiver of its message. */
const brief = ({ name, nid, msg }: StateTraceEvent): string => {
  return msg === undefined ? `${nid} ${name}` : `${nid} ${name} ${msg.type} ${msg.from}>${msg.to}`;
};

function elected(): TracedGroup {
  const group = new TracedGroup([1, 2, 3]);
  group.run(1, { campaign: true });
  return group;
}

describe("a trace in the schema of etcd's TLA+ specification", () => {
  it("traces an election and the first commit", () => {
    const group = elected();
    expect(group.events().slice(0, 6).map(brief)).toEqual(
      ["1", "2", "3"].flatMap((id) => [`${id} InitState`, `${id} BecomeFollower`]),
    );
    expect(
      group
        .events()
        .slice(6)
        .filter(({ nid }) => nid !== "3")
        .map(brief)
        .slice(0, 24),
    ).toEqual([
      "1 BecomeCandidate",
      "1 SendRequestVoteResponse MsgVoteResp 1>1",
      "1 SendRequestVoteRequest MsgVote 1>2",
      "1 SendRequestVoteRequest MsgVote 1>3",
      "1 Ready",
      "1 ReceiveRequestVoteResponse MsgVoteResp 1>1",
      "2 ReceiveRequestVoteRequest MsgVote 1>2",
      "2 BecomeFollower",
      "2 SendRequestVoteResponse MsgVoteResp 2>1",
      "2 Ready",
      "1 ReceiveRequestVoteResponse MsgVoteResp 2>1",
      "1 BecomeLeader",
      "1 Replicate",
      "1 SendAppendEntriesResponse MsgAppResp 1>1",
      "1 SendAppendEntriesRequest MsgApp 1>2",
      "1 SendAppendEntriesRequest MsgApp 1>3",
      "1 Ready",
      "1 ReceiveRequestVoteResponse MsgVoteResp 3>1",
      "1 ReceiveAppendEntriesResponse MsgAppResp 1>1",
      "2 ReceiveAppendEntriesRequest MsgApp 1>2",
      "2 SendAppendEntriesResponse MsgAppResp 2>1",
      "2 Ready",
      "1 ReceiveAppendEntriesResponse MsgAppResp 2>1",
      "1 Commit",
    ]);
  });

  it("writes the fields in the format that the specification expects", () => {
    const group = elected();
    group.run(1, { proposals: [new Uint8Array(3), new Uint8Array(3)] });
    const first = (name: string): StateTraceEvent | undefined =>
      group.events().find((event) => event.name === name && event.nid === "1");
    expect(JSON.parse(group.lines[0] ?? "")).toEqual({
      tag: "trace",
      event: {
        name: "InitState",
        nid: "1",
        state: { term: 0, vote: "0", commit: 0 },
        role: "StateFollower",
        log: 0,
        conf: [["1", "2", "3"], []],
      },
    });
    const message = {
      term: 1,
      from: "1",
      entries: 0,
      logTerm: 0,
      index: 0,
      commit: 0,
      vote: "0",
      reject: false,
      rejectHint: 0,
    };
    expect(first("SendRequestVoteRequest")).toMatchObject({
      role: "StateCandidate",
      state: { term: 1, vote: "1" },
    });
    expect(first("SendRequestVoteRequest")?.msg).toEqual({ ...message, type: "MsgVote", to: "2" });
    expect(first("SendAppendEntriesRequest")).toMatchObject({
      role: "StateLeader",
      log: 1,
      prop: { match: 0, next: 1 },
    });
    expect(first("SendAppendEntriesRequest")?.msg).toEqual({
      ...message,
      type: "MsgApp",
      to: "2",
      entries: 1,
    });
    expect(first("Commit")).toMatchObject({ state: { term: 1, vote: "1", commit: 1 } });
    // Each entry has its own line, with the log length before the append.
    const replicated = group.events().filter(({ name }) => name === "Replicate");
    expect(replicated.map(({ log }) => log)).toEqual([0, 1, 2]);
    // A receive line shows the follower's state before it handles the message.
    expect(group.events().find(({ name }) => name === "ReceiveRequestVoteRequest")).toMatchObject({
      state: { term: 0, vote: "0" },
    });
  });

  it("traces membership changes when proposed and when applied", () => {
    const group = new TracedGroup([1, 2, 3], [4]);
    group.run(1, { campaign: true });
    group.run(1, { change: change({ type: "addLearner", nodeId: 4 }) });
    group.run(1, { change: change({ type: "addVoter", nodeId: 4 }) });
    group.run(1, { change: change({ type: "removeNode", nodeId: 2 }) });
    const traced = group
      .events()
      .filter(
        ({ nid, name }) => nid === "1" && name.endsWith("e") === false && name.includes("Conf"),
      );
    expect(
      traced.filter(({ name }) => name === "ChangeConf").map(({ prop, log }) => [log, prop?.cc]),
    ).toEqual([
      [1, { changes: [{ nid: "4", action: "AddLearner" }] }],
      [2, { changes: [{ nid: "4", action: "AddNewServer" }] }],
      // Index 3 is the empty barrier entry that confirms the previous change.
      [4, { changes: [{ nid: "2", action: "RemoveServer" }] }],
    ]);
    const applied = group
      .events()
      .filter(({ nid, name }) => nid === "1" && name === "ApplyConfChange");
    expect(applied.map(({ conf, prop }) => [conf[0], prop?.cc?.newconf])).toEqual([
      [
        ["1", "2", "3"],
        ["1", "2", "3"],
      ],
      [
        ["1", "2", "3"],
        ["1", "2", "3", "4"],
      ],
      [
        ["1", "2", "3", "4"],
        ["1", "3", "4"],
      ],
    ]);
    expect(findViolations(group.events())).toEqual([]);
  });

  it("satisfies the rules and matches the replicas under random loss and restarts", () => {
    const seen = new Set<string>();
    for (let seed = 1; seed <= 30; seed++) {
      const random = new SeededRandom(seed);
      const group = new TracedGroup([1, 2, 3]);
      for (let turn = 0; turn < 60; turn++) {
        const lossy = random.chance(0.4);
        group.filter = () => !lossy || random.chance(0.7);
        const id = 1 + random.below(3);
        if (random.chance(0.05)) group.at(id).restart();
        else
          group.run(
            id,
            random.pick([
              { ticks: 1 },
              { ticks: 1 },
              { proposals: [random.bytes(2)] },
              { campaign: turn % 9 === 0 },
            ]),
          );
        const last = (id: number): StateTraceEvent | undefined =>
          group.events().findLast(({ nid }) => nid === String(id));
        for (const { id: nid, core } of group.replicas) {
          const { currentTerm, commitIndex, lastIndex } = core.status();
          const { state, log } = last(nid) as StateTraceEvent;
          // A follower's commit has no line of its own and appears in the next line.
          expect({ term: state.term, log }, `seed ${seed}, node ${nid}`).toEqual({
            term: currentTerm,
            log: lastIndex,
          });
          expect(state.commit).toBeLessThanOrEqual(commitIndex);
        }
      }
      expect(findViolations(group.events()), `seed ${seed}`).toEqual([]);
      for (const { name } of group.events()) seen.add(name);
    }
    expect(seen.size).toBe(15);
  });

  it("violates the rules when lines are missing or reordered", () => {
    const events = elected().events();
    const without = (name: string): StateTraceEvent[] =>
      events.filter((event) => event.name !== name);
    for (const name of [
      "Ready",
      "SendAppendEntriesRequest",
      "ReceiveRequestVoteResponse",
      "ReceiveAppendEntriesResponse",
      "Replicate",
    ]) {
      expect(findViolations(without(name)), name).not.toEqual([]);
    }
    expect(findViolations([...events].reverse())).not.toEqual([]);
  });

  it("omits invalid messages and pre-votes", () => {
    const group = elected();
    const before = group.lines.length;
    const heartbeat: Message = {
      type: "Heartbeat",
      group: 0,
      from: 2,
      to: 1,
      term: 1,
      commitIndex: 0,
      readRound: 0,
    };
    const response: Message = {
      type: "HeartbeatResponse",
      group: 0,
      from: 9,
      to: 1,
      term: 1,
      readRound: 0,
    };
    const strange: Message[] = [
      { ...heartbeat, group: 7 },
      { ...heartbeat, commitIndex: -1 },
      response,
    ];
    for (const message of strange) group.run(1, { messages: [message] });
    group.run(1, {
      messages: [
        { type: "PreVote", group: 0, from: 2, to: 1, term: 1, lastLogIndex: 0, lastLogTerm: 0 },
      ],
    });
    expect(
      group
        .events()
        .slice(before)
        .filter(({ msg }) => msg !== undefined),
    ).toEqual([]);
  });

  it("starts with the snapshot's index as commit when the hard state lags", async () => {
    const group = await Group.open({ voters: [1], options: { traceSteps: true } });
    const member = await group.elect(1);
    await group.write(member, 5);
    await group.waitFor(member.node.snapshot());
    await member.crash();
    member.events.length = 0;
    await group.start(1);
    const lines: string[] = [];
    member.events.forEach(createStateTrace(1, (line) => lines.push(line)));
    expect(JSON.parse(lines[0] ?? "")).toMatchObject({ event: { state: { commit: 6 } } });
  });

  it("traces complete nodes, whose steps handle many messages at once", async () => {
    const group = new Group({ writeMs: 2, options: { preVote: false, traceSteps: true } });
    const events: StateTraceEvent[] = [];
    for (const id of [1, 2, 3]) {
      const member = new Member(id, group.time, group.hub, 2, 0);
      const trace = createStateTrace(id, (line) =>
        events.push((JSON.parse(line) as { event: StateTraceEvent }).event),
      );
      member.events.push = (...traced) => traced.map(trace).length;
      group.members.set(id, member);
      await group.start(id);
    }
    const leader = await group.elect(1);
    await group.write(leader, 20);
    group.hub.isolate(1);
    const next = (): Member | undefined =>
      [2, 3].map((id) => group.member(id)).find(({ isLeader }) => isLeader);
    await group.until(() => next() !== undefined);
    await group.write(next() as Member, 20);
    group.hub.heal();
    await group.advance(300);
    expect(findViolations(events)).toEqual([]);
    expect(events.filter(({ name }) => name === "Replicate").length).toBeGreaterThan(40);
    expect(events.findLast(({ nid }) => nid === "1")).toMatchObject({
      role: "StateFollower",
      log: leader.node.status().lastIndex,
    });
    await group.close();
  });
});
