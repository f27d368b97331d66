import { describe, expect, it } from "vitest";
import type { PeerNetwork } from "../../src/index.ts";
import {
  catchError,
  createRecordingLogger,
  Group,
  type GroupOptions,
  type Member,
  set,
} from "./group.ts";

const withSendSnapshot = (
  network: PeerNetwork,
  sendSnapshot: PeerNetwork["sendSnapshot"],
): PeerNetwork => ({
  ...network,
  sendSnapshot,
});

/**
 * Opens three nodes, crashes node 3, then writes 30 keys and compacts. The caller restarts node 3.
 */
async function openWithLaggingFollower(
  setup: GroupOptions = {},
): Promise<{ group: Group; leader: Member; behind: Member }> {
  const group = await Group.open({
    ...setup,
    options: { trailingEntries: 3, snapshotThreshold: 0, snapshotBytes: 0, ...setup.options },
  });
  const leader = await group.elect(1);
  const behind = group.member(3);
  await behind.crash();
  await group.write(leader, 30);
  await group.waitFor(leader.node.snapshot());
  await group.advance(3);
  expect(leader.node.status()).toMatchObject({ snapshotIndex: 31, compactedIndex: 28 });
  return { group, leader, behind };
}

/** Asserts that the member catches up with the leader and receives new entries. */
async function expectCaughtUp(group: Group, member: Member): Promise<void> {
  const leader = group.member(1);
  await group.until(
    () => member.node.status().appliedIndex === leader.node.status().lastIndex,
    5_000,
  );
  for (let at = 0; at < 30; at++) expect(member.machine.get(`key ${at}`)).toBe(`key ${at}`);
  await group.waitFor(leader.node.propose(set("afterwards")));
  await group.until(() => member.machine.get("afterwards") === "afterwards");
}

describe("a follower behind the compacted log (Raft §7)", () => {
  it("receives a snapshot and continues from it", async () => {
    const { group, behind } = await openWithLaggingFollower();
    await group.start(3);
    await expectCaughtUp(group, behind);
    expect(behind.count("restored")).toBe(1);
    expect(behind.node.status()).toMatchObject({ snapshotIndex: 31, compactedIndex: 31 });
    expect(await behind.log.load(0)).toMatchObject({ compactedIndex: 31 });
    await group.close();
  });

  it("recovers from a lost disk if it acknowledged nothing to the current leader", async () => {
    const { group, leader, behind } = await openWithLaggingFollower();
    await group.waitFor(leader.node.transferLeadership(2));
    await group.waitFor(group.member(2).node.transferLeadership(1));
    behind.wipeDisk();
    await group.start(3);
    await expectCaughtUp(group, behind);
    expect(behind.count("restored")).toBe(1);
    await group.close();
  });

  it("recovers from a snapshot if it lost entries acknowledged to the current leader", async () => {
    const { group, leader, behind } = await openWithLaggingFollower();
    await group.start(3);
    await expectCaughtUp(group, behind);
    await behind.crash();
    behind.wipeDisk();
    const { logger, errors } = createRecordingLogger();
    await group.start(3, {}, () => ({ logger }));
    await group.until(() => behind.count("recovered") === 1, 5_000);
    expect(behind.events).toContainEqual({
      type: "entriesLost",
      leader: 1,
      term: 1,
      acknowledgedIndex: 32,
      lastIndex: 0,
    });
    expect(errors).toMatchObject([
      {
        fields: { acknowledgedIndex: 32 },
        message: expect.stringContaining("recovering them from the leader"),
      },
    ]);
    await expectCaughtUp(group, behind);
    await group.waitFor(leader.node.transferLeadership(3));
    await group.close();
  });

  it("learns the membership from the snapshot if it is new", async () => {
    const { group, leader } = await openWithLaggingFollower();
    const joiner = await group.start(4);
    await group.waitFor(leader.node.addLearner(4));
    await expectCaughtUp(group, joiner);
    expect(joiner.count("restored")).toBe(1);
    expect(joiner.node.status().configuration).toMatchObject({
      voters: [1, 2, 3],
      learners: [4],
    });
    const voter = await group.waitFor(leader.node.addVoter(4));
    expect(voter.voters).toEqual([1, 2, 3, 4]);
    await group.close();
  });

  it("keeps no older snapshots, its own or the leader's", async () => {
    // With no log retained, the follower needs a snapshot in every round.
    const { group, leader, behind } = await openWithLaggingFollower({
      options: { maxCatchUpBytes: 0 },
    });
    for (let round = 0; round < 3; round++) {
      await group.start(3);
      await group.until(() => behind.count("restored") === round + 1);
      await behind.crash();
      await group.write(leader, 10, `round ${round}`);
      await group.waitFor(leader.node.snapshot());
      await group.advance(3);
    }
    await group.start(3);
    await expectCaughtUp(group, behind);
    await group.advance(20);
    expect((await behind.snapshots.list(0)).map(({ index }) => index)).toEqual([61]);
    await group.close();
  });

  it("serves a linearizable read only after restoring the snapshot", async () => {
    const { group, behind } = await openWithLaggingFollower({
      options: { snapshotBytesPerSecond: 2_000 },
    });
    await group.start(3);
    await group.until(() => behind.node.leaderId === 1);
    const index = await group.waitFor(behind.node.readIndex());
    expect(index).toBeGreaterThanOrEqual(31);
    expect(behind.machine.get("key 29")).toBe("key 29");
    await group.close();
  });

  it("reports an unknown outcome for proposals that the snapshot covers", async () => {
    const group = await Group.open({ options: { checkQuorum: false, trailingEntries: 0 } });
    const leader = await group.elect(1);
    group.hub.isolate(1);
    const lost = catchError(leader.node.propose(set("lost")));
    await group.until(() => group.member(2).isLeader || group.member(3).isLeader);
    const next = group.member(2).isLeader ? group.member(2) : group.member(3);
    await group.write(next, 10);
    await group.waitFor(next.node.snapshot());
    group.hub.heal();
    expect(await group.waitFor(lost)).toMatchObject({
      code: "OCTOPII_RAFT_LEADERSHIP_LOST",
      outcome: "unknown",
    });
    expect(leader.machine.get("key 9")).toBe("key 9");
    await group.close();
  });
});

describe("a snapshot transfer", () => {
  // 31 lines of about 18 bytes take about 250 ms.
  const slow = { options: { snapshotBytesPerSecond: 2_000 } };

  it("does not delay heartbeats or writes", async () => {
    const { group, leader, behind } = await openWithLaggingFollower(slow);
    await group.start(3);
    await group.advance(50);
    for (let at = 0; at < 20; at++) {
      const startedAt = group.time.clock.now();
      await group.waitFor(leader.node.propose(set(`more ${at}`)));
      expect(group.time.clock.now() - startedAt).toBeLessThanOrEqual(2);
    }
    expect(behind.count("restored")).toBe(0);
    await expectCaughtUp(group, behind);
    expect(leader.node.status().currentTerm).toBe(1);
    await group.close();
  });

  it("is retried after an interruption and leaves no partial snapshot", async () => {
    const { group, leader, behind } = await openWithLaggingFollower(slow);
    await group.start(3);
    await group.advance(150);
    group.hub.cut(1, 3);
    await group.advance(30);
    expect(await behind.snapshots.list(0)).toEqual([]);
    await group.advance(100);
    expect(
      leader.events.filter(
        (event) => event.type === "progress" && event.cause === "snapshotFailed",
      ),
    ).toHaveLength(1);
    group.hub.heal();
    await expectCaughtUp(group, behind);
    await group.close();
  });

  it("is retried when the receiver cannot store it or the sender cannot read it", async () => {
    for (const fault of ["create", "write", "commit", "read"] as const) {
      const { group, leader, behind } = await openWithLaggingFollower();
      const { snapshots } = fault === "read" ? leader : behind;
      const { create, read } = snapshots;
      let failures = 0;
      const fail = (): Promise<never> => {
        failures++;
        return Promise.reject(new Error("EIO"));
      };
      if (fault === "create") snapshots.create = fail;
      else if (fault === "read") {
        snapshots.read = async function* () {
          yield Uint8Array.of(1);
          await fail();
        };
      } else
        snapshots.create = async (...args) => ({
          ...(await create.apply(snapshots, args)),
          [fault]: fail,
        });
      await group.start(3);
      await group.until(() => failures > 1);
      Object.assign(snapshots, { create, read });
      await expectCaughtUp(group, behind);
      expect(leader.node.stoppedBy).toBeNull();
      await group.close();
    }
  });

  it("is aborted and retried when the network stalls for snapshotStallMs", async () => {
    const abortReasons: unknown[] = [];
    const { group, leader, behind } = await openWithLaggingFollower({
      options: { snapshotStallMs: 100 },
      dependencies: (id, { network }) =>
        id !== 1
          ? {}
          : {
              network: withSendSnapshot(network, (to, message, chunks, signal) =>
                abortReasons.length >= 2
                  ? network.sendSnapshot(to, message, chunks, signal)
                  : new Promise((_resolve, reject) => {
                      signal.addEventListener("abort", () => {
                        abortReasons.push(signal.reason);
                        reject(signal.reason);
                      });
                    }),
              ),
            },
    });
    await group.start(3);
    await expectCaughtUp(group, behind);
    expect(abortReasons).toMatchObject([
      { message: "No progress for 100 ms." },
      { message: "No progress for 100 ms." },
    ]);
    expect(leader.node.stoppedBy).toBeNull();
    await group.close();
  });

  it("is aborted and cleaned up when either node closes", async () => {
    for (const closing of [1, 3]) {
      const { group, behind } = await openWithLaggingFollower(slow);
      await group.start(3);
      await group.advance(150);
      await group.waitFor(group.member(closing).node.close(), 3);
      await group.advance(3);
      expect(await behind.snapshots.list(0)).toEqual([]);
      await group.close();
    }
  });

  it("survives a crash between storing and installing the snapshot", async () => {
    const { group, behind } = await openWithLaggingFollower();
    const install = behind.log.install;
    behind.log.install = () => new Promise(() => undefined);
    await group.start(3);
    await group.until(() =>
      behind.events.some((event) => event.type === "snapshot" && event.phase === "restored"),
    );
    expect((await behind.snapshots.list(0)).map(({ index }) => index)).toEqual([31]);
    expect(behind.machine.get("key 0")).toBeNull();
    behind.log.install = install;
    await behind.crash();
    await group.start(3);
    await expectCaughtUp(group, behind);
    await group.close();
  });
});

describe("a member that is removed during a snapshot transfer", () => {
  it("gets a new snapshot without backoff when it is added again", async () => {
    let isBroken = true;
    const { group, leader } = await openWithLaggingFollower({
      dependencies: (id, { network }) =>
        id === 1
          ? {
              network: withSendSnapshot(network, (to, message, chunks, signal) =>
                isBroken
                  ? Promise.reject(new Error("network unreachable"))
                  : network.sendSnapshot(to, message, chunks, signal),
              ),
            }
          : {},
    });
    await group.start(3);
    // By now the backoff between attempts is several seconds.
    await group.advance(1_000);
    await group.waitFor(leader.node.removeMember(3));
    isBroken = false;
    const before = group.time.clock.now();
    await group.waitFor(leader.node.addVoter(3, { force: true }), 5_000);
    expect(group.time.clock.now() - before).toBeLessThan(2_000);
    await group.close();
  });
});
