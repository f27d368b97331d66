import type { RaftNodeEvent } from "@octopii/raft";
import { describe, expect, it } from "vitest";
import { resolveStorageDependencies } from "../../src/directory/storage-context.ts";
import type { RaftServerOptions } from "../../src/index.ts";
import { AddressBook, restoreMember } from "../../src/internal/index.ts";
import { createCluster, type Setup, toMembers } from "./cluster.ts";

/** The default election timeout, less the tick that may be about to end when the timer starts. */
const beforeTimeoutMs = 900;
const listSeeds = (length: number) => Array.from({ length }, (_, at) => at + 1);

/** Records each node that starts a campaign, or is asked to start one and cannot. */
function observeCluster(seed = 1) {
  const cluster = createCluster(seed);
  const { world, getServer } = cluster;
  const candidates: number[] = [];
  function start(id: number, options: Partial<RaftServerOptions> = {}, setup: Setup = {}) {
    const onEvent = ({ type }: RaftNodeEvent): void => {
      if (type === "campaign" || type === "campaignSkipped") candidates.push(id);
    };
    return cluster.start(id, { ...setup, onEvent }, options);
  }
  const waitForCreation = () => world.runUntil(() => getServer(1).clusterId !== 0);
  return { ...cluster, candidates, start, waitForCreation };
}

async function startCluster(seed = 1) {
  const cluster = observeCluster(seed);
  for (const id of [1, 2, 3]) await cluster.start(id);
  expect(await cluster.increment()).toBe(1);
  cluster.candidates.length = 0;
  return cluster;
}

describe("a new cluster", () => {
  it.for([
    ["three members", [1, 2, 3], 0, {}],
    ["five members", [1, 2, 3, 4, 5], 0, {}],
    ["members that start seconds apart", [1, 2, 3], 2_345, {}],
    ["preVote: false", [1, 2, 3], 0, { preVote: false }],
  ] as const)("elects its lowest ID early, with %s", async ([, ids, gapMs, options]) => {
    for (const seed of listSeeds(25)) {
      const { world, start, getServer, candidates, ...cluster } = observeCluster(seed);
      // One member learns of the cluster late, so the others are ready to vote before it is.
      world.network.configureLink("n1", `n${2 + (seed % 2)}`, { minDelayMs: seed });
      const first = seed % ids.length;
      for (const id of [...ids.slice(first), ...ids.slice(0, first)]) {
        await world.runFor(gapMs);
        await start(id, { members: toMembers(...ids), ...options });
      }
      await cluster.waitForCreation();
      await world.runFor(300);
      for (const id of ids)
        expect(getServer(id).node.status(), `seed ${seed}`).toMatchObject({
          leaderId: 1,
          currentTerm: 1,
        });
      expect(candidates, `seed ${seed}`).toEqual([1]);
    }
  });

  it("waits for a member with a slow disk, which would refuse its vote", async () => {
    const { world, start, getServer, candidates, waitForCreation } = observeCluster();
    await start(3, {}, { disk: { syncLatency: { minMs: 30, meanMs: 30 } } });
    for (const id of [2, 1]) await start(id);
    await waitForCreation();
    await world.runFor(beforeTimeoutMs);
    expect([getServer(3).node.leaderId, candidates]).toEqual([1, [1]]);
  });

  it.for(["has elections disabled", "has a lower priority", "restarts", "misses a member"])(
    "waits for the election timeout if its creator %s",
    async (reason) => {
      const { world, start, crash, getServer, candidates, ...cluster } = observeCluster();
      await start(1, { electionDelayTicks: reason === "has a lower priority" ? 20 : 0 });
      getServer(1).node.setElectionEnabled(reason !== "has elections disabled");
      for (const id of [2, 3]) await start(id);
      await cluster.waitForCreation();
      const createdAt = world.now();
      if (reason === "restarts") await start(1);
      if (reason === "misses a member") crash(3);
      await world.runFor(createdAt + beforeTimeoutMs - world.now());
      expect(candidates).toEqual([]);
      if (reason === "misses a member") await start(3);
      expect(await cluster.increment()).toBe(1);
    },
  );
});

describe("no early election", () => {
  it("follows a restart", async () => {
    const { world, start, crash, candidates, increment } = await startCluster();
    for (const id of [1, 2, 3]) crash(id);
    const restartedAt = world.now();
    for (const id of [1, 2, 3]) await start(id);
    await world.runFor(restartedAt + beforeTimeoutMs - world.now());
    expect(candidates).toEqual([]);
    expect(await increment()).toBe(2);
  });

  /** A node that knows a leader would not campaign anyway, so it loses that one with its repair. */
  async function loseLeaderAfterRepair(cluster: ReturnType<typeof observeCluster>, id: number) {
    const { node } = cluster.getServer(id);
    await cluster.world.runUntil(() => !node.isRecovering);
    for (const other of [1, 2, 3]) if (other !== id) cluster.crash(other);
    node.forgetLeader();
    await cluster.world.runFor(beforeTimeoutMs / 2);
  }

  it("is started by a joining member", async () => {
    const cluster = await startCluster();
    await cluster.start(4, { members: toMembers(1, 2, 3, 4), join: true });
    const leaderId = cluster.getServer(1).node.leaderId;
    // The leader crashes before or after the promotion.
    cluster
      .getServer(leaderId)
      .addVoter(4, "n4:7000")
      .catch(() => undefined);
    await loseLeaderAfterRepair(cluster, 4);
    expect(cluster.candidates).toEqual([]);
  });

  it.for([1, 2, 3])("is started by member %i after its directory was emptied", async (id) => {
    const cluster = await startCluster();
    cluster.crash(id);
    expect(await cluster.increment()).toBe(2);
    cluster.candidates.length = 0;
    await cluster.start(id, {}, { directory: "/empty" });
    await loseLeaderAfterRepair(cluster, id);
    expect(cluster.candidates).toEqual([]);
  });

  async function* readSnapshot() {
    yield new AddressBook([]).encode();
    yield Buffer.from("7");
  }

  it("starts until every member of a restored cluster runs", async () => {
    const { world, start, crash, candidates, getServer, ...cluster } = await startCluster();
    for (const id of [1, 2, 3]) {
      await world.runUntilSettled(getServer(id).close());
      const context = {
        config: { cluster: "test", id, directory: "/restored", logSegmentBytes: 65_536 },
        dependencies: resolveStorageDependencies(world.process(`n${id}`)),
      };
      const chunks = readSnapshot();
      const snapshot = { index: 9, term: 4, voters: [1, 2, 3], checksum: "backup", chunks };
      await world.runUntilSettled(restoreMember(context, {}, snapshot, async () => undefined));
      crash(id);
    }
    candidates.length = 0;
    for (const id of [1, 2]) await start(id, {}, { directory: "/restored" });
    await world.runFor(5_000);
    expect(candidates).toEqual([]);
    await start(3, {}, { directory: "/restored" });
    expect(await cluster.increment()).toBe(8);
    expect(candidates).toEqual([1]);
  });
});
