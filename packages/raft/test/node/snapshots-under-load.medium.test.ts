import type { Scheduler } from "@octopii/interfaces";
import { describe, expect, it } from "vitest";
import type { PeerNetwork, SnapshotStorage } from "../../src/index.ts";
import type { RaftNodeConfig } from "../../src/node/node-options.ts";
import {
  catchError,
  createRecordingLogger,
  Group,
  type GroupOptions,
  type Member,
  set,
} from "./group.ts";

const after = (scheduler: Scheduler, milliseconds: number): Promise<void> =>
  new Promise((resolve) => void scheduler.setTimer(milliseconds, resolve));

/** Wraps a network to delay each snapshot chunk by `milliseconds`. */
function withSlowChunks(
  network: PeerNetwork,
  scheduler: Scheduler,
  milliseconds: number,
): PeerNetwork {
  const slow = async function* (chunks: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
    for await (const chunk of chunks) {
      await after(scheduler, milliseconds);
      yield chunk;
    }
  };
  return {
    ...network,
    sendSnapshot: (to, message, chunks, signal) =>
      network.sendSnapshot(to, message, slow(chunks), signal),
  };
}

/** Wraps a storage so that the final fsync of a snapshot takes `milliseconds`. */
function withSlowSync(
  storage: SnapshotStorage,
  scheduler: Scheduler,
  milliseconds: number,
): SnapshotStorage {
  const create: SnapshotStorage["create"] = async (...args) => {
    const writer = await storage.create(...args);
    const commit = (): Promise<void> => after(scheduler, milliseconds).then(() => writer.commit());
    return { write: (chunk) => writer.write(chunk), abort: () => writer.abort(), commit };
  };
  return { ...bound(storage), create };
}

const bound = (storage: SnapshotStorage): SnapshotStorage => ({
  list: (group) => storage.list(group),
  read: (group, index) => storage.read(group, index),
  create: (group, metadata) => storage.create(group, metadata),
  removeBelow: (group, index) => storage.removeBelow(group, index),
});

/**
 * Opens a group that takes a snapshot every 50 entries and keeps 5 trailing entries. Node 4 is
 * started but not yet added.
 */
async function busyGroup(
  options: Partial<RaftNodeConfig>,
  setup: GroupOptions = {},
): Promise<{ group: Group; leader: Member; joiner: Member }> {
  const group = await Group.open({
    ...setup,
    options: { snapshotThreshold: 50, trailingEntries: 5, ...options },
  });
  const leader = await group.elect(1);
  await group.write(leader, 60);
  await group.advance(3);
  expect(leader.node.status().compactedIndex).toBeGreaterThan(0);
  return { group, leader, joiner: await group.start(4) };
}

/** Proposes two commands per millisecond. */
async function load(group: Group, leader: Member, milliseconds: number): Promise<void> {
  for (let at = 0; at < milliseconds; at++) {
    for (const key of ["a", "b"]) void catchError(leader.node.propose(set(key, `${at}`)));
    await group.advance(1);
  }
}

/** Returns how many entries the log retains before the newest snapshot. */
const held = ({ node }: Member): number =>
  node.status().snapshotIndex - node.status().compactedIndex;

describe("a follower that receives a snapshot under load", () => {
  // A transfer takes 150 ms. Meanwhile the leader writes 300 entries and takes six snapshots.
  const slowLink: GroupOptions = {
    dependencies: (_, { network, scheduler }) => ({
      network: withSlowChunks(network, scheduler, 150),
    }),
  };

  it("continues from the log, which the leader retains until it has caught up", async () => {
    const { group, leader, joiner } = await busyGroup({}, slowLink);
    let voters: unknown = null;
    void leader.node.addVoter(4, { timeoutMs: 600 }).then((configuration) => {
      voters = configuration.voters;
    });
    await load(group, leader, 500);
    expect(voters).toEqual([1, 2, 3, 4]);
    expect(joiner.count("restored")).toBe(1);
    await load(group, leader, 50);
    expect(held(leader)).toBeLessThanOrEqual(5 + 50);
    await group.close();
  });

  it("cannot make the leader retain more than maxCatchUpBytes", async () => {
    const { logger, warnings } = createRecordingLogger();
    const { group, leader } = await busyGroup(
      { maxCatchUpBytes: 20_000 },
      {
        dependencies: (_, { network, scheduler }) => ({
          logger,
          network: withSlowChunks(network, scheduler, 1_000),
        }),
      },
    );
    void catchError(leader.node.addLearner(4));
    let most = 0;
    for (let round = 0; round < 30; round++) {
      await load(group, leader, 20);
      most = Math.max(most, held(leader));
    }
    // Each entry counts for more than a hundred bytes.
    expect(most).toBeGreaterThan(50);
    expect(most).toBeLessThan(200);
    expect(held(leader)).toBeLessThanOrEqual(5);
    expect(warnings).toMatchObject([
      { fields: { peer: 4 }, message: expect.stringContaining("Stopped retaining the log") },
    ]);
    await group.close();
  });

  it("releases the retained log after snapshotStallMs without progress", async () => {
    const { group, leader, joiner } = await busyGroup({ snapshotStallMs: 200 });
    void catchError(leader.node.addLearner(4));
    await group.until(() => joiner.count("restored") === 1);
    group.hub.isolate(4);
    await load(group, leader, 100);
    expect(held(leader)).toBeGreaterThan(100);
    await load(group, leader, 150);
    expect(held(leader)).toBeLessThanOrEqual(5);
    await group.close();
  });
});

describe("a snapshot fsync that takes longer than snapshotStallMs", () => {
  it("is awaited both when taking and when receiving a snapshot", async () => {
    let transfers = 0;
    const { group, leader, joiner } = await busyGroup(
      { snapshotStallMs: 100 },
      {
        dependencies: (_, { network }) => {
          const sendSnapshot: PeerNetwork["sendSnapshot"] = (...args) => {
            transfers++;
            return network.sendSnapshot(...args);
          };
          return { network: { ...network, sendSnapshot } };
        },
      },
    );
    await joiner.crash();
    await group.start(4, {}, ({ snapshots, scheduler }) => ({
      snapshots: withSlowSync(snapshots as SnapshotStorage, scheduler, 450),
    }));
    await group.waitFor(leader.node.addLearner(4));
    await group.until(() => joiner.node.status().appliedIndex === leader.node.status().lastIndex);
    expect(transfers).toBe(1);
    await group.write(leader, 3);
    expect(await group.waitFor(joiner.node.snapshot())).toMatchObject({
      index: joiner.node.status().appliedIndex,
    });
    await group.close();
  });
});

describe("a follower that cannot store snapshots", () => {
  it("is retried with exponential backoff until it succeeds", async () => {
    const { logger, warnings } = createRecordingLogger();
    const { group, leader, joiner } = await busyGroup(
      {},
      { dependencies: (id) => (id === 1 ? { logger } : {}) },
    );
    const { create } = joiner.snapshots;
    joiner.snapshots.create = () => Promise.reject(new Error("ENOSPC"));
    await group.waitFor(leader.node.addLearner(4));
    await group.advance(3_000);
    expect(warnings).toMatchObject(
      [100, 200, 400, 800, 1_600].map((retryMs, at) => ({
        fields: { peer: 4, failures: at + 1, retryMs },
      })),
    );
    joiner.snapshots.create = create;
    await group.until(() => joiner.node.status().appliedIndex === leader.node.status().lastIndex);
    await group.close();
  });
});

describe("a large state", () => {
  it("waits for a fifth of its size in entries before the next snapshot", async () => {
    const chunk = new Uint8Array(1024 * 1024);
    let snapshots = 0;
    const group = await Group.open({
      options: { snapshotThreshold: 10, snapshotBytesPerSecond: 0 },
      dependencies: (id, { stateMachine, snapshots: storage }) => {
        const discard = async (): Promise<void> => undefined;
        const create = async () => ({ write: discard, commit: discard, abort: discard });
        const snapshot = async function* (): AsyncGenerator<Uint8Array> {
          if (id === 1) snapshots++;
          for (let i = 0; i < 65; i++) yield chunk;
        };
        return {
          snapshots: { ...bound(storage as SnapshotStorage), create },
          stateMachine: {
            apply: (...args) => stateMachine.apply(...args),
            snapshot,
            restore: discard,
          },
        };
      },
    });
    const leader = await group.elect(1);
    const write = async (count: number, bytes: number): Promise<number> => {
      for (let i = 0; i < count; i++) {
        void leader.node.propose(set("k", "x".repeat(bytes)));
        await group.advance(3);
      }
      return snapshots;
    };
    expect([await write(40, 1), await write(12, 1e6), await write(3, 1e6)]).toEqual([1, 1, 2]);
    await group.close();
  });

  it("drops a large trailing log before it writes the next snapshot", async () => {
    const group = await Group.open({
      options: { snapshotThreshold: 0, snapshotBytes: 20_000 },
      dependencies: (_, { snapshots, scheduler }) => ({
        snapshots: withSlowSync(snapshots as SnapshotStorage, scheduler, 200),
      }),
    });
    const leader = await group.elect(1);
    const startSnapshot = async (): Promise<void> => {
      void leader.node.propose(set("k", "x".repeat(20_000)));
      await group.advance(20);
    };
    await startSnapshot();
    await group.until(() => leader.node.status().snapshotIndex > 0);
    const { snapshotIndex } = leader.node.status();
    await startSnapshot();
    expect(leader.node.status()).toMatchObject({ snapshotIndex, compactedIndex: snapshotIndex });
    await group.advance(300);
    await group.close();
  });
});
