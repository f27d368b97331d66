import { describe, expect, it } from "vitest";
import type { LogStorage, Message } from "../../src/index.ts";
import { Group, type OverrideDependencies, set } from "./group.ts";

type Append = Extract<Message, { type: "AppendEntries" }>;

const getAppends = (messages: readonly Message[]): Append[] =>
  messages.flatMap((message) =>
    message.type === "AppendEntries" && message.entries.length > 0 ? [message] : [],
  );

/** Wraps a storage to report the size of each append that has entries. */
function watchedStorage(storage: LogStorage, appended: (count: number) => void): LogStorage {
  return {
    load: (group) => storage.load(group),
    read: (...args) => storage.read(...args),
    compact: (...args) => storage.compact(...args),
    install: (...args) => storage.install(...args),
    append: (group, hardState, entries) => {
      if (entries.length > 0) appended(entries.length);
      return storage.append(group, hardState, entries);
    },
  };
}

describe("a turn", () => {
  it("batches all proposals into one write and one message per peer", async () => {
    const appends: number[] = [];
    const group = await Group.open({
      dependencies: (id, { storage }) =>
        id === 1 ? { storage: watchedStorage(storage, (count) => appends.push(count)) } : {},
    });
    const leader = await group.elect();
    appends.length = 0;
    leader.sent.length = 0;
    const results = Promise.all(
      Array.from({ length: 100 }, (_, at) => leader.node.propose(set(`key ${at}`))),
    );
    await group.advance(1);
    expect(appends).toEqual([100]);
    const replicated = leader.sent.filter(({ messages }) => getAppends(messages).length > 0);
    expect(replicated.map(({ to }) => to)).toEqual([2, 3]);
    for (const { messages } of replicated)
      expect(getAppends(messages).map(({ entries }) => entries.length)).toEqual([100]);
    expect(await group.waitFor(results)).toHaveLength(100);
    await group.close();
  });

  it("sends at most one batch per peer", async () => {
    const batches: string[] = [];
    const counted: OverrideDependencies = ({ scheduler, network }) => {
      let turn = 0;
      return {
        scheduler: {
          setTimer: (delayMs, callback) => scheduler.setTimer(delayMs, callback),
          nextTurn: (callback) =>
            scheduler.nextTurn(() => {
              turn++;
              callback();
            }),
        },
        network: {
          attach: (id, receiver) =>
            network.attach(id, {
              ...receiver,
              receive: (...args) => {
                turn++;
                receiver.receive(...args);
              },
            }),
          sendSnapshot: (...args) => network.sendSnapshot(...args),
          send: (to, messages) => {
            batches.push(`${turn} to ${to}`);
            network.send(to, messages);
          },
        },
      };
    };
    const group = await Group.open({
      dependencies: (id, dependencies) => (id === 1 ? counted(dependencies) : {}),
    });
    const follower = await group.elect(2).then(() => group.member(1));
    batches.length = 0;
    for (let round = 0; round < 20; round++) {
      const calls = [1, 2, 3].map((at) => group.member(2).node.propose(set(`${round} ${at}`)));
      await group.waitFor(
        Promise.all([...calls, follower.node.readIndex(), follower.node.readIndex()]),
      );
    }
    expect(batches.length).toBeGreaterThan(40);
    expect(new Set(batches).size).toBe(batches.length);
    await group.close();
  });

  it("completes a proposal on a single voter with synchronous storage", async () => {
    let turns = 0;
    const group = await Group.open({
      voters: [1],
      dependencies: (_id, { scheduler }) => ({
        scheduler: {
          setTimer: (delayMs, callback) => scheduler.setTimer(delayMs, callback),
          nextTurn: (callback) =>
            scheduler.nextTurn(() => {
              turns++;
              callback();
            }),
        },
      }),
    });
    const { node } = await group.elect();
    await group.advance(1);
    turns = 0;
    const result = node.propose(set("a"));
    group.time.advance(0);
    expect(await result).toBeNull();
    expect(turns).toBe(1);
    await group.close();
  });

  it("does the same on a single voter in a joint configuration", async () => {
    const group = await Group.open({ voters: [1] });
    const { node } = await group.elect();
    const learner = { type: "addLearner", nodeId: 9 } as const;
    await group.waitFor(
      node.changeMembership({ transition: "explicit", changes: [learner] }, { force: true }),
    );
    await group.advance(5);
    let result: unknown = "none";
    void node.propose(set("a")).then((value) => {
      result = value;
    });
    await group.advance(1);
    expect(result).toBeNull();
    await group.close();
  });
});

describe("a proposal", () => {
  it("takes one turn to be committed, and one for its announcement", async () => {
    const turns: number[] = [];
    const group = await Group.open({
      writeMs: 1,
      options: { tickMs: 1_000 },
      dependencies: (id, { scheduler }) => ({
        scheduler: {
          setTimer: (delayMs, callback) => scheduler.setTimer(delayMs, callback),
          nextTurn: (callback) => {
            turns.push(id);
            scheduler.nextTurn(callback);
          },
        },
      }),
    });
    const leader = await group.elect();
    await group.advance(20);
    turns.length = 0;
    group.member(2).sent.length = 0;
    await group.waitFor(leader.node.propose(set("a")));
    await group.advance(20);
    expect(group.member(2).machine.get("a")).toBe("a");
    expect(turns).toEqual([1, 1]);
    expect(group.member(2).sent.flatMap(({ messages }) => messages)).toHaveLength(1);
    await group.close();
  });

  it("does not starve the event loop when each one completes without I/O", async () => {
    const group = await Group.open({ voters: [1] });
    const { node } = await group.elect();
    await group.advance(1);
    let count = 0;
    const inARow = async (): Promise<void> => {
      for (; count < 200; count++) await node.propose(set("a"));
    };
    const finished = inARow();
    await new Promise(setImmediate);
    expect(count).toBeLessThan(100);
    await group.waitFor(finished);
    await group.close();
  });
});

describe("commit index propagation", () => {
  it("repairs a lost announcement with the next heartbeat", async () => {
    const group = await Group.open();
    const leader = await group.elect();
    leader.sendFilter = (message) => !(message.type === "AppendEntries" && message.isCommitOnly);
    await group.waitFor(leader.node.propose(set("a")));
    await group.advance(12);
    for (const id of [2, 3]) expect(group.member(id).machine.get("a")).toBe("a");
    await group.close();
  });

  it("broadcasts a commit within a few turns, without waiting for a heartbeat", async () => {
    const group = await Group.open({ options: { tickMs: 1_000 } });
    const leader = await group.elect();
    await group.waitFor(leader.node.propose(set("a")));
    const { commitIndex } = leader.node.status();
    await group.advance(3);
    for (const id of [2, 3])
      expect(group.member(id).node.status()).toMatchObject({
        commitIndex,
        appliedIndex: commitIndex,
      });
    await group.close();
  });

  it("piggybacks commits on later entries when commands follow each other", async () => {
    // As in a real event loop, promises settle between turns.
    const turns = (
      _id: number,
      { scheduler }: Parameters<OverrideDependencies>[0],
    ): ReturnType<OverrideDependencies> => ({
      scheduler: {
        setTimer: (delayMs, callback) => scheduler.setTimer(delayMs, callback),
        nextTurn: (callback) => void setImmediate(callback),
      },
    });
    const group = await Group.open({
      dependencies: turns,
      options: { tickMs: 1_000, requestTimeoutMs: 60_000 },
    });
    const leader = await group.elect();
    await group.advance(5);
    leader.sent.length = 0;
    const inARow = async (): Promise<void> => {
      for (let at = 0; at < 100; at++) await leader.node.propose(set(`key ${at}`));
    };
    await group.waitFor(inARow());
    const messages = leader.sent.flatMap(({ to, messages }) => (to === 2 ? messages : []));
    expect(getAppends(messages)).toHaveLength(100);
    expect(messages.filter(({ type }) => type === "AppendEntries")).toHaveLength(100);
    // Each append carries the commit of the previous one.
    expect(
      getAppends(messages).every(({ leaderCommit, prevLogIndex }) => leaderCommit === prevLogIndex),
    ).toBe(true);
    await group.close();
  });

  it("shows the applied index in status() as soon as a proposal resolves", async () => {
    const group = await Group.open();
    const leader = await group.elect();
    for (let at = 0; at < 3; at++) {
      await group.waitFor(leader.node.propose(set(`key ${at}`)));
      const { appliedIndex, commitIndex } = leader.node.status();
      expect(appliedIndex).toBe(commitIndex);
    }
    await group.close();
  });
});

describe("parallel writes and replication", () => {
  // Source: thesis §10.2.1.
  it("commits before the leader's own write completes, but applies only after it", async () => {
    const group = await Group.open({ writeMs: 1 });
    const leader = await group.elect();
    const { lastIndex } = leader.node.status();
    const slow = leader.log.append;
    const held: (() => void)[] = [];
    leader.log.append = (...args) =>
      new Promise<void>((resolve) => held.push(resolve)).then(() => slow.apply(leader.log, args));
    const result = leader.node.propose(set("a"));
    await group.advance(20);
    const { commitIndex, durableIndex, appliedIndex } = leader.node.status();
    expect({ commitIndex, durableIndex, appliedIndex }).toEqual({
      commitIndex: lastIndex + 1,
      durableIndex: lastIndex,
      appliedIndex: lastIndex,
    });
    expect(leader.machine.get("a")).toBeNull();
    leader.log.append = slow;
    for (const release of held) release();
    await group.waitFor(result);
    expect(leader.machine.get("a")).toBe("a");
    await group.close();
  });

  it("pipelines follower writes and acknowledges each only when it is durable", async () => {
    const group = await Group.open({ voters: [1, 2] });
    const leader = await group.elect();
    const follower = group.member(2);
    const held: (() => void)[] = [];
    const append = follower.log.append;
    follower.log.append = (...args) =>
      new Promise<void>((resolve) => held.push(resolve)).then(() =>
        append.apply(follower.log, args),
      );
    const { lastIndex } = leader.node.status();
    const acknowledged = (): number =>
      Math.max(
        ...follower.sent
          .flatMap(({ messages }) => messages)
          .map((message) =>
            message.type === "AppendEntriesResponse" && !message.rejected ? message.index : 0,
          ),
      );
    const results = Promise.all([leader.node.propose(set("a"))]);
    await group.advance(3);
    const more = leader.node.propose(set("b"));
    await group.advance(20);
    expect(held).toHaveLength(2);
    expect(acknowledged()).toBe(lastIndex);
    held[0]?.();
    await group.advance(5);
    expect(acknowledged()).toBe(lastIndex + 1);
    follower.log.append = append;
    held[1]?.();
    await group.waitFor(Promise.all([results, more]));
    expect(acknowledged()).toBe(lastIndex + 2);
    await group.close();
  });
});
