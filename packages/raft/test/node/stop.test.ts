import { describe, expect, it } from "vitest";
import type { StateMachine } from "../../src/index.ts";
import {
  catchError,
  createRecordingLogger,
  drain,
  FakePeer,
  Group,
  type Member,
  set,
} from "./group.ts";

const bug = new Error("bug");

/** Faulty implementations of `apply`. */
const faultyApplies: Readonly<Record<string, StateMachine<string | null>["apply"]>> = {
  throws: () => {
    throw bug;
  },
  rejects: () => Promise.reject(bug),
  "returns too few results": () => [],
  "returns too many results": (commands) => [...commands.map(() => null), null],
};

/** Asserts that the node has stopped permanently, emitted `stopped` once and sends nothing more. */
async function expectStopped(group: Group, member: Member, reason: unknown = bug): Promise<void> {
  expect(member.node.stoppedBy).toEqual(reason);
  expect(member.count("stopped")).toBe(1);
  const { length } = member.sent;
  await group.advance(300);
  expect(member.sent).toHaveLength(length);
  expect(await catchError(member.node.propose(set("z")))).toMatchObject({
    code: "OCTOPII_RAFT_STOPPED",
    outcome: "failed",
  });
  await member.node.close();
  expect(member.count("stopped")).toBe(1);
}

// A rejection must be returned as a result (invariant: a rejected command is a result), so any
// other failure of `apply` is a bug and stops the node.
describe.each(Object.entries(faultyApplies))("a state machine that %s", (_name, apply) => {
  it("stops the node without advancing the applied index or losing the entry", async () => {
    const group = await Group.open();
    const leader = await group.elect(2);
    await group.write(leader, 3);
    const { machine } = group.member(2);
    const original = machine.apply;
    machine.apply = apply as typeof machine.apply;
    const { appliedIndex } = group.member(2).node.status();
    const result = catchError(group.member(2).node.propose(set("poison")));
    expect(await group.waitFor(result)).toMatchObject({
      code: "OCTOPII_RAFT_STOPPED",
      outcome: "unknown",
    });
    expect(group.member(2).node.status()).toMatchObject({
      appliedIndex,
      lastIndex: appliedIndex + 1,
    });
    await expectStopped(group, group.member(2), expect.anything());
    machine.apply = original;
    await group.member(2).crash();
    await group.start(2);
    await group.until(() => group.member(2).machine.get("poison") === "poison");
    await group.close();
  });
});

describe("a state machine", () => {
  it("stops the node before a membership change takes effect if it throws on it", async () => {
    const group = await Group.open({
      dependencies: (id, { stateMachine }) => ({
        stateMachine: {
          apply: (commands) => stateMachine.apply(commands),
          membershipApplied: (entries) => {
            if (id === 2 && entries.some(({ kind }) => kind === "configuration")) throw bug;
          },
        },
      }),
    });
    const leader = await group.elect(1);
    await group.waitFor(leader.node.addLearner(4));
    await group.until(() => group.member(2).node.stoppedBy !== null);
    expect(group.member(2).node.status()).toMatchObject({
      configuration: { learners: [] },
      appliedIndex: 1,
    });
    await expectStopped(group, group.member(2));
    await group.close();
  });
});

describe("failing storage (invariant: a failed fsync is fatal)", () => {
  const rejects = () => Promise.reject(bug);
  const throws = () => {
    throw bug;
  };

  it.each(Object.entries({ rejects, throws }))(
    "stops the node without further acknowledgements when append %s",
    async (_how, append) => {
      const group = await Group.open();
      const leader = await group.elect(1);
      const follower = group.member(2);
      const { lastIndex } = leader.node.status();
      follower.log.append = append;
      await group.write(leader, 3);
      await group.until(() => follower.node.stoppedBy !== null);
      const acknowledged = follower.sent
        .flatMap(({ messages }) => messages)
        .flatMap((message) => (message.type === "AppendEntriesResponse" ? [message.index] : []));
      expect(Math.max(...acknowledged)).toBe(lastIndex);
      await expectStopped(group, follower);
      await group.close();
    },
  );

  it("stops the node when a read for apply fails", async () => {
    const group = await Group.open({ voters: [1] });
    const member = await group.elect(1);
    await group.write(member, 3);
    await member.node.close();
    await member.crash();
    member.log.read = rejects;
    await group.start(1);
    await group.advance(5);
    await expectStopped(group, member);
  });

  it("stops the node when compaction or snapshot removal fails", async () => {
    for (const fault of ["compact", "removeBelow"] as const) {
      const group = await Group.open({ voters: [1], options: { trailingEntries: 1 } });
      const member = await group.elect(1);
      await group.write(member, 5);
      if (fault === "compact") member.log.compact = rejects;
      else member.snapshots.removeBelow = rejects;
      await group.waitFor(member.node.snapshot());
      await group.advance(5);
      await expectStopped(group, member);
    }
  });

  it("stops the node and keeps its log when a snapshot install fails", async () => {
    const group = await Group.open({ options: { trailingEntries: 1 } });
    const leader = await group.elect(1);
    await group.member(3).crash();
    await group.write(leader, 10);
    await group.waitFor(leader.node.snapshot());
    const behind = await group.start(3);
    behind.log.install = rejects;
    await group.until(() => behind.node.stoppedBy !== null);
    await expectStopped(group, behind);
    await behind.crash();
    await group.start(3);
    await group.until(() => behind.machine.get("key 9") === "key 9");
    await group.close();
  });

  it("rejects openRaftNode when load fails", async () => {
    const group = new Group({ voters: [1] });
    await expect(
      group.start(1, {}, () => ({
        storage: Object.assign(group.member(1).log, { load: rejects }),
      })),
    ).rejects.toBe(bug);
  });
});

describe("close", () => {
  it("is idempotent, and resolves when the commit index is stored", async () => {
    const group = await Group.open({ voters: [1], writeMs: 5 });
    const member = await group.elect(1);
    await group.write(member, 3);
    const first = member.node.close();
    await group.waitFor(Promise.all([first, member.node.close()]));
    expect((await member.log.load(0)).hardState?.commitIndex).toBe(4);
  });

  describe("with writes in flight", () => {
    async function writing(): Promise<{
      group: Group;
      member: Member;
      send: (index: number) => void;
      pending: () => number;
    }> {
      const group = new Group({ writeMs: 20 });
      const leader = new FakePeer(2, group.hub);
      const member = await group.start(1);
      let pending = 0;
      const append = member.log.append;
      member.log.append = (...args) => {
        pending++;
        return append.apply(member.log, args)?.finally(() => pending--);
      };
      const head = {
        type: "AppendEntries",
        group: 0,
        from: 2,
        to: 1,
        term: 1,
        leaderCommit: 1,
      } as const;
      const send = (index: number): void => {
        const entry = { index, term: 1, kind: "command", data: set("a") } as const;
        leader.send({
          ...head,
          prevLogIndex: index - 1,
          prevLogTerm: index === 1 ? 0 : 1,
          entries: [entry],
        });
      };
      return { group, member, send, pending: () => pending };
    }

    it("waits for them, so that the next open finds the whole log", async () => {
      const { group, member, send, pending } = await writing();
      send(1);
      await group.until(() => pending() > 0);
      await group.waitFor(member.node.close());
      expect(pending()).toBe(0);
      expect(await member.log.load(0)).toMatchObject({
        lastIndex: 1,
        hardState: { currentTerm: 1 },
      });
    });

    it("waits for them when called from an event in the turn that writes", async () => {
      const { group, member, send, pending } = await writing();
      const closed: Promise<void>[] = [];
      const push = member.events.push;
      member.events.push = (event) => {
        if (event.type === "append") closed.push(member.node.close());
        return push.call(member.events, event);
      };
      send(1);
      await group.until(() => closed.length > 0);
      await group.waitFor(Promise.all(closed));
      expect(pending()).toBe(0);
    });

    it("waits for a compaction", async () => {
      const group = await Group.open({ voters: [1], options: { trailingEntries: 0 } });
      const member = await group.elect(1);
      let isCompacted = false;
      member.log.compact = async () => {
        await new Promise<void>((resolve) => void group.time.scheduler.setTimer(20, resolve));
        isCompacted = true;
      };
      await group.write(member, 3);
      await group.waitFor(member.node.snapshot());
      await group.until(() => member.count("compact") > 0);
      await group.waitFor(member.node.close());
      expect(isCompacted).toBe(true);
    });

    it("waits for them after the node has stopped on an error", async () => {
      const { group, member, send, pending } = await writing();
      member.machine.apply = () => {
        throw bug;
      };
      send(1);
      await group.advance(10);
      send(2);
      await group.until(() => member.node.stoppedBy !== null);
      expect(pending()).toBe(1);
      await group.waitFor(member.node.close());
      expect(pending()).toBe(0);
    });
  });

  it("waits for the current apply batch and starts no other", async () => {
    const started: number[] = [];
    let end = (): void => undefined;
    const group = await Group.open({
      voters: [1],
      options: { maxApplyBytes: 1 },
      dependencies: () => ({
        stateMachine: {
          apply: async (commands) => {
            started.push(...commands.map(({ index }) => index));
            await new Promise<void>((resolve) => {
              end = resolve;
            });
            return commands.map(() => null);
          },
        },
      }),
    });
    const { node } = await group.elect(1);
    const results = ["a", "b"].map((key) => catchError(node.propose(set(key))));
    await group.advance(2);
    expect(started).toEqual([2]);
    let isClosed = false;
    const closed = node.close().then(() => {
      isClosed = true;
    });
    for (const outcome of await Promise.all(results))
      expect(outcome).toMatchObject({ code: "OCTOPII_RAFT_STOPPED", outcome: "unknown" });
    await drain();
    expect(isClosed).toBe(false);
    end();
    await closed;
    await group.advance(50);
    expect(started).toEqual([2]);
  });

  it("applies nothing more when called from an event during a turn", async () => {
    const group = await Group.open({ voters: [1] });
    const member = await group.elect(1);
    const applied: number[] = [];
    const apply = member.machine.apply;
    member.machine.apply = (commands) => {
      applied.push(...commands.map(({ index }) => index));
      return apply.call(member.machine, commands);
    };
    const closed: Promise<void>[] = [];
    const push = member.events.push;
    member.events.push = (event) => {
      if (event.type === "commit" && closed.length === 0) closed.push(member.node.close());
      return push.call(member.events, event);
    };
    const result = catchError(member.node.propose(set("a")));
    await group.advance(2);
    expect(closed).toHaveLength(1);
    await closed[0];
    expect(await result).toMatchObject({ code: "OCTOPII_RAFT_STOPPED", outcome: "unknown" });
    expect(applied).toEqual([]);
    await group.close();
  });

  it("logs a warning instead of rejecting when the commit index cannot be stored", async () => {
    const { logger, warnings } = createRecordingLogger();
    const group = await Group.open({ voters: [1], dependencies: () => ({ logger }) });
    const member = await group.elect(1);
    await group.write(member, 1);
    member.log.fail(bug);
    await member.node.close();
    expect(warnings).toMatchObject([{ message: "Failed to persist the commit index on close" }]);
  });

  it("detaches from the network", async () => {
    const group = await Group.open();
    await group.elect(1);
    const follower = group.member(2);
    await follower.node.close();
    const { length } = follower.events;
    await group.advance(100);
    expect(follower.events).toHaveLength(length);
    await group.close();
  });
});

it("applies no further batch of a long range after it has stopped", async () => {
  const group = await Group.open({ voters: [1], options: { maxApplyBytes: 1 } });
  const member = await group.elect();
  await group.write(member, 50);
  await member.crash();
  let applied = 0;
  const apply: StateMachine<null>["apply"] = (commands) => {
    applied += commands.length;
    return new Promise((resolve) =>
      group.time.scheduler.setTimer(1, () => resolve(commands.map(() => null))),
    );
  };
  await group.start(1, {}, () => ({ stateMachine: { apply } }));
  await group.until(() => applied === 5);
  member.node.fail(bug);
  await group.advance(200);
  expect(applied).toBe(5);
});

it("does not apply a batch that was waiting for the disk when it stopped", async () => {
  const group = await Group.open({ voters: [1], writeMs: 5 });
  const { node, machine } = await group.elect(1);
  const { lastIndex } = node.status();
  void catchError(node.propose(set("a")));
  void catchError(node.addLearner(2));
  await group.until(() => node.status().commitIndex === lastIndex + 2);
  node.fail(bug);
  await group.advance(50);
  expect(machine.get("a")).toBeNull();
});
