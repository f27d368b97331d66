import type { Scheduler } from "@octopii/interfaces";
import { describe, expect, it } from "vitest";
import type { PeerNetwork, RaftNodeOptions, SnapshotStorage } from "../../src/index.js";
import { Group, type GroupOptions, keepingLogger, type Member, outcomeOf, set } from "./group.js";

const after = (scheduler: Scheduler, milliseconds: number): Promise<void> =>
  new Promise((resolve) => void scheduler.setTimer(milliseconds, resolve));

/** A network that takes so long for each chunk of a snapshot. */
function slowFor(network: PeerNetwork, scheduler: Scheduler, milliseconds: number): PeerNetwork {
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

/** A storage that takes so long to flush a whole snapshot. */
function slowToFlush(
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

/** A group that takes a snapshot every 50 entries and keeps few before it, with a newcomer that nobody has added yet. */
async function busyGroup(
  options: RaftNodeOptions,
  how: GroupOptions = {},
): Promise<{ group: Group; leader: Member; newcomer: Member }> {
  const group = await Group.open({
    ...how,
    options: { snapshotThreshold: 50, trailingEntries: 5, ...options },
  });
  const leader = await group.elect(1);
  await group.write(leader, 60);
  await group.pass(3);
  expect(leader.node.status().compactedIndex).toBeGreaterThan(0);
  return { group, leader, newcomer: await group.start(4) };
}

/** Two writes in each millisecond. */
async function load(group: Group, leader: Member, milliseconds: number): Promise<void> {
  for (let at = 0; at < milliseconds; at++) {
    for (const key of ["a", "b"]) void outcomeOf(leader.node.propose(set(key, `${at}`)));
    await group.pass(1);
  }
}

/** What the log holds beyond the newest snapshot and the tail before it. */
const held = ({ node }: Member): number =>
  node.status().snapshotIndex - node.status().compactedIndex;

describe("a follower that is sent a snapshot while there is load", () => {
  // A snapshot takes 150 ms, and 300 entries are written meanwhile: six snapshots.
  const slowLink: GroupOptions = {
    ports: (_, { network, scheduler }) => ({ network: slowFor(network, scheduler, 150) }),
  };

  it("goes on from it by the log, which is kept for it until it has caught up", async () => {
    const { group, leader, newcomer } = await busyGroup({}, slowLink);
    let voters: unknown = null;
    void leader.node.addVoter(4, { timeoutMs: 600 }).then((configuration) => {
      voters = configuration.voters;
    });
    await load(group, leader, 500);
    expect(voters).toEqual([1, 2, 3, 4]);
    expect(newcomer.count("restored")).toBe(1);
    await load(group, leader, 50);
    expect(held(leader)).toBeLessThanOrEqual(5 + 50);
    await group.close();
  });

  it("cannot hold more of the log than maxCatchUpBytes", async () => {
    const { logger, warnings } = keepingLogger();
    const { group, leader } = await busyGroup(
      { maxCatchUpBytes: 20_000 },
      {
        ports: (_, { network, scheduler }) => ({
          logger,
          network: slowFor(network, scheduler, 1_000),
        }),
      },
    );
    void outcomeOf(leader.node.addLearner(4));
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
      { fields: { peer: 4 }, message: expect.stringContaining("raise maxCatchUpBytes") },
    ]);
    await group.close();
  });

  it("holds nothing any more when it has stood still for snapshotStallMs", async () => {
    const { group, leader, newcomer } = await busyGroup({ snapshotStallMs: 200 });
    void outcomeOf(leader.node.addLearner(4));
    await group.until(() => newcomer.count("restored") === 1);
    group.hub.isolate(4);
    await load(group, leader, 100);
    expect(held(leader)).toBeGreaterThan(100);
    await load(group, leader, 150);
    expect(held(leader)).toBeLessThanOrEqual(5);
    await group.close();
  });
});

describe("a snapshot storage that flushes for longer than snapshotStallMs", () => {
  it("is waited for, when the node takes a snapshot and when it receives one", async () => {
    let transfers = 0;
    const { group, leader, newcomer } = await busyGroup(
      { snapshotStallMs: 100 },
      {
        ports: (_, { network }) => {
          const sendSnapshot: PeerNetwork["sendSnapshot"] = (...args) => {
            transfers++;
            return network.sendSnapshot(...args);
          };
          return { network: { ...network, sendSnapshot } };
        },
      },
    );
    await newcomer.crash();
    await group.start(4, {}, ({ snapshots, scheduler }) => ({
      snapshots: slowToFlush(snapshots as SnapshotStorage, scheduler, 450),
    }));
    await group.settled(leader.node.addLearner(4));
    await group.until(() => newcomer.node.status().appliedIndex === leader.node.status().lastIndex);
    expect(transfers).toBe(1);
    await group.write(leader, 3);
    expect(await group.settled(newcomer.node.snapshot())).toMatchObject({
      index: newcomer.node.status().appliedIndex,
    });
    await group.close();
  });
});

describe("a follower that cannot store snapshots", () => {
  it("is tried less and less often, and again when it can", async () => {
    const { logger, warnings } = keepingLogger();
    const { group, leader, newcomer } = await busyGroup(
      {},
      { ports: (id) => (id === 1 ? { logger } : {}) },
    );
    const { create } = newcomer.snapshots;
    newcomer.snapshots.create = () => Promise.reject(new Error("ENOSPC"));
    await group.settled(leader.node.addLearner(4));
    await group.pass(3_000);
    expect(warnings).toMatchObject(
      [100, 200, 400, 800, 1_600].map((retryMs, at) => ({
        fields: { peer: 4, failures: at + 1, retryMs },
      })),
    );
    newcomer.snapshots.create = create;
    await group.until(() => newcomer.node.status().appliedIndex === leader.node.status().lastIndex);
    await group.close();
  });
});
