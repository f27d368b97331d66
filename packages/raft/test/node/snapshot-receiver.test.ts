import { describe, expect, it } from "vitest";
import type { InstallSnapshot, PeerNetwork } from "../../src/index.ts";
import {
  catchError,
  drain,
  FakePeer,
  Group,
  type GroupOptions,
  type Member,
  set,
  withVoters,
} from "./group.ts";

describe("a node that receives a snapshot", () => {
  const offer: InstallSnapshot = {
    ...{ type: "InstallSnapshot", group: 0, from: 2, to: 1, term: 5 },
    snapshot: { index: 50, term: 4, configuration: withVoters(1, 2, 3) },
  };

  async function openFollower(setup: GroupOptions = {}): Promise<{
    group: Group;
    member: Member;
    send: PeerNetwork["sendSnapshot"];
    leader: FakePeer;
  }> {
    const group = new Group(setup);
    const leader = new FakePeer(2, group.hub);
    const member = await group.start(1);
    leader.send({
      type: "Heartbeat",
      group: 0,
      from: 2,
      to: 1,
      term: 5,
      commitIndex: 0,
      readRound: 0,
    });
    await group.advance(2);
    const network = group.hub.connect(2);
    return { group, member, leader, send: (...args) => network.sendSnapshot(...args) };
  }

  const { signal } = new AbortController();
  const noChunks = async function* (): AsyncGenerator<Uint8Array, void, void> {
    yield new Uint8Array(0);
  };

  it("installs it and acknowledges its index", async () => {
    const { group, member, leader, send } = await openFollower();
    const line = new TextEncoder().encode('["a","1"]\n');
    const chunks = (async function* () {
      yield line.subarray(0, 4);
      yield line.subarray(4);
    })();
    await group.waitFor(send(1, offer, chunks, signal));
    await group.until(() => member.machine.get("a") === "1");
    await group.advance(3);
    expect(leader.getReceived("AppendEntriesResponse").at(-1)).toMatchObject({
      rejected: false,
      index: 50,
    });
    expect(member.node.status()).toMatchObject({
      appliedIndex: 50,
      lastIndex: 50,
      compactedIndex: 50,
    });
    await group.close();
  });

  it("rejects a concurrent second snapshot, and accepts it afterwards", async () => {
    const { group, member, send } = await openFollower();
    let end = (): void => undefined;
    const first = send(
      1,
      offer,
      (async function* () {
        yield new Uint8Array(0);
        await new Promise<void>((resolve) => {
          end = resolve;
        });
      })(),
      signal,
    );
    await group.advance(3);
    const later = { ...offer, snapshot: { ...offer.snapshot, index: 60 } };
    expect(await group.waitFor(catchError(send(1, later, noChunks(), signal)))).toMatchObject({
      code: "OCTOPII_RAFT_SNAPSHOT_FAILED",
    });
    end();
    await group.waitFor(first);
    await group.waitFor(send(1, later, noChunks(), signal));
    await group.until(() => member.node.status().appliedIndex === 60);
    await group.close();
  });

  it("aborts a stalled transfer and accepts the next", async () => {
    const { group, member, send } = await openFollower({ options: { snapshotStallMs: 100 } });
    const hanging = async function* (): AsyncGenerator<Uint8Array, void, void> {
      yield new Uint8Array(10);
      await new Promise(() => undefined);
    };
    const failed = await group.waitFor(catchError(send(1, offer, hanging(), signal)));
    expect(failed).toMatchObject({ message: "No progress for 100 ms." });
    expect(await member.snapshots.list(0)).toEqual([]);
    await group.waitFor(send(1, offer, noChunks(), signal));
    await group.until(() => member.node.status().appliedIndex === 50);
    await group.close();
  });

  it("reads no data of a stale, misaddressed or invalid snapshot", async () => {
    const { group, member, send } = await openFollower();
    await group.waitFor(send(1, offer, noChunks(), signal));
    await group.until(() => member.node.status().appliedIndex === 50);
    let read = 0;
    const chunks = (): AsyncIterable<Uint8Array> => ({
      [Symbol.asyncIterator]: () => {
        read++;
        throw new Error("it was read");
      },
    });
    const invalid = {
      ...offer.snapshot,
      index: 90,
      configuration: { ...withVoters(1), learners: [1] },
    };
    const stale = { ...offer, snapshot: { ...offer.snapshot, index: 40 } };
    await group.waitFor(send(1, stale, chunks(), signal));
    const wrong: InstallSnapshot[] = [
      { ...offer, from: 3, snapshot: { ...offer.snapshot, index: 90 } },
      { ...offer, to: 3, snapshot: { ...offer.snapshot, index: 90 } },
      { ...offer, term: 4, snapshot: { ...offer.snapshot, index: 90 } },
      { ...offer, snapshot: invalid },
      { ...offer, snapshot: { ...offer.snapshot, index: 2 ** 53 } },
    ];
    for (const one of wrong)
      expect(await group.waitFor(catchError(send(1, one, chunks(), signal)))).toBeInstanceOf(Error);
    expect(read).toBe(0);
    expect(member.node.status()).toMatchObject({ appliedIndex: 50, currentTerm: 5 });
    await group.close();
  });

  it("rejects it and keeps its log if it cannot store or restore snapshots", async () => {
    for (const lacks of ["snapshots", "restore"] as const) {
      const { group, member, send, leader } = await openFollower({
        dependencies: (_id, { stateMachine }) =>
          lacks === "snapshots"
            ? ({ snapshots: undefined } as unknown as Record<string, never>)
            : { stateMachine: { apply: (commands) => stateMachine.apply(commands) } },
      });
      const entry = { index: 1, term: 5, kind: "command", data: set("a") } as const;
      const head = { group: 0, from: 2, to: 1, term: 5 } as const;
      leader.send({
        ...head,
        type: "AppendEntries",
        prevLogIndex: 0,
        prevLogTerm: 0,
        entries: [entry],
        leaderCommit: 1,
      });
      await group.advance(3);
      expect(await group.waitFor(catchError(send(1, offer, noChunks(), signal)))).toBeInstanceOf(
        Error,
      );
      await drain();
      expect(member.node.stoppedBy).toBeNull();
      expect(member.node.status()).toMatchObject({ appliedIndex: 1, lastIndex: 1 });
      await group.close();
    }
  });

  it("aborts a deposed leader's slow transfer in favour of the new leader's", async () => {
    const { group, member, send } = await openFollower();
    const slow = async function* (): AsyncGenerator<Uint8Array, void, void> {
      for (;;) {
        await new Promise<void>((resolve) => void group.time.scheduler.setTimer(20, resolve));
        yield new Uint8Array(1);
      }
    };
    const first = catchError(send(1, offer, slow(), signal));
    await group.advance(50);
    const other = new FakePeer(3, group.hub);
    other.send({
      type: "Heartbeat",
      group: 0,
      from: 3,
      to: 1,
      term: 6,
      commitIndex: 0,
      readRound: 0,
    });
    await group.advance(2);
    const line = (async function* () {
      yield new TextEncoder().encode('["a","1"]\n');
    })();
    const newer = {
      ...offer,
      from: 3,
      term: 6,
      snapshot: { ...offer.snapshot, index: 60, term: 6 },
    };
    await group.waitFor(group.hub.connect(3).sendSnapshot(1, newer, line, signal));
    await group.until(() => member.machine.get("a") === "1");
    expect(String(await group.waitFor(first))).toMatch(
      /a newer leader is sending another snapshot/,
    );
    await group.close();
  });
});
