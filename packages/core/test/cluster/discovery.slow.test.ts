import type { Connection } from "@octopii/interfaces";
import { createRpc } from "@octopii/rpc";
import { prepareWalrus } from "@octopii/walrus";
import { beforeAll, describe, expect, it } from "vitest";
import { createNode, keyValueStore } from "../../src/index.ts";
import { resolveNodeOptions } from "../../src/options/resolve-options.ts";
import { statusMethod } from "../../src/protocol/methods.ts";
import { createReplicaIdentity, ReplicaSet } from "../support/replica-set.ts";

beforeAll(prepareWalrus);

const name = "octopii.ns.svc:7001";
const five = [1, 2, 3, 4, 5];

/** Starts a cluster with size 3 and these replicas, and writes a key. */
async function startSet(seed: number, ids: number[]): Promise<ReplicaSet> {
  const set = new ReplicaSet(seed);
  set.start(3, ...ids);
  await set.expectVoters(...ids);
  await set.write(1);
  return set;
}

const remove = (set: ReplicaSet, id: number): Promise<void> =>
  set.world.runUntilSettled(set.node(1).remove(id));

/** Expects that these running replicas stay out of the cluster of 1, 2 and 3. Then adds them. */
async function expectRemovedUntilAdded(set: ReplicaSet, ...ids: number[]): Promise<void> {
  await set.world.runFor(13_000);
  expect(set.node(1).membership()).toHaveLength(3);
  for (const id of ids) {
    const address = `octopii-${id - 1}.${name}`;
    const warning = new RegExp(`^${id} warn .*does not join.*members add ${id} ${address}`, "m");
    expect(set.logs.join("\n")).toMatch(warning);
    await set.world.runUntilSettled(set.node(1).addLearner(id, address));
  }
}

describe("discovery options", () => {
  it.each([
    ["octopii-0", 1, "octopii-0"],
    ["my-2nd-app-12.octopii.ns.svc.cluster.local", 13, "my-2nd-app-12"],
  ])("derives the ID and address from %s", (hostname, id, label) => {
    const discovery = { name, size: 3, hostname };
    expect(
      resolveNodeOptions({ cluster: "test", directory: "/data", discovery }, true),
    ).toMatchObject({
      id,
      address: `${label}.${name}`,
    });
  });

  it.each([
    [{ hostname: "web-7d9f8b-x2x" }, {}, "discovery.hostname must be a host name that ends in"],
    [{ hostname: "web-01" }, {}, "discovery.hostname must be"],
    [{ name: "octopii" }, {}, "discovery.name must be"],
    [{ name: "10.0.0.1:7001" }, {}, "discovery.name must be"],
    [{ size: 0 }, {}, "discovery.size must be"],
    [{ replicas: 3 }, {}, "discovery.replicas is not an option"],
    [{}, { id: 1 }, "id cannot be combined with discovery"],
    [{}, { join: true }, "join cannot be combined with discovery"],
  ])("rejects %o with %o", (own, others, message) => {
    const discovery = { name, size: 3, hostname: "octopii-0", ...own };
    const options = { cluster: "test", directory: "/data", discovery, ...others };
    expect(() => createNode(options, { stateMachine: keyValueStore() })).toThrow(message);
  });
});

describe("bootstrap through DNS", () => {
  it("waits for late DNS and names the missing record", async () => {
    const set = new ReplicaSet(1);
    set.isHidden = (_, id) => id === 3;
    set.start(3, 1, 2, 3);
    await set.world.runFor(13_000);
    expect(set.clusterIds.size).toBe(0);
    expect(set.logs.join("\n")).toMatch(/1 warn .* has an address for the replica with ordinal 2/);
    set.isHidden = () => false;
    await set.expectVoters(1, 2, 3);
  });

  it("waits for a listed replica that does not respond", async () => {
    const set = new ReplicaSet(2);
    set.start(3, 1, 2, 3);
    set.records.add(4);
    await set.world.runFor(13_000);
    expect(set.clusterIds.size).toBe(0);
    expect(set.logs.join("\n")).toContain("1 warn No cluster is created until 10.0.0.4:7001");
    set.records.delete(4);
    await set.expectVoters(1, 2, 3);
  });

  it("waits while the initial members disagree on the size", async () => {
    const set = new ReplicaSet(3);
    set.start(3, 1, 2);
    set.start(5, 3, 4, 5);
    await set.world.runFor(5_000);
    expect(set.clusterIds.size).toBe(0);
    set.start(3, 3);
    await set.expectVoters(...five);
    await set.expectOneCluster();
  });

  it("ignores a size that changes between the bootstrap and the first entry", async () => {
    const set = new ReplicaSet(4);
    set.start(3, 1, 2, 3);
    await set.world.runUntil(() => [1, 2, 3].every((id) => set.node(id).clusterId !== 0));
    // Otherwise node 1 would be elected, and write the first entry, as soon as the others can vote.
    set.node(1).setElectionEnabled(false);
    await set.world.runFor(150);
    expect(set.node(1).status().lastIndex).toBe(0);
    set.stop(1, 2, 3);
    set.start(1, 1);
    await set.world.runFor(3_000);
    expect(set.logs.join()).toMatch(/1 refused .*Raise discovery.size/);
    expect(set.clusterIds.size).toBe(0);
    set.start(2, 1);
    set.start(1, 2, 3);
    await set.expectVoters(1, 2, 3);
  });

  it("grows from a size of one only after the size was raised", async () => {
    const set = new ReplicaSet(4);
    set.start(1, 1, 2, 3);
    await set.world.runFor(15_000);
    await set.expectVoters(1);
    await set.write(1);
    expect(set.logs.join("\n")).toMatch(/^2 warn .*Raise discovery.size.*restart node 1/m);
    set.start(3, 1);
    await set.expectVoters(1, 2, 3);
    await set.expectOneCluster();
  });
});

describe("replaced volumes", () => {
  it("stops the first replica if it is restarted with size 1", async () => {
    const set = await startSet(1, [1, 2, 3]);
    set.wipe(1);
    set.start(1, 1);
    await set.world.runFor(10_000);
    expect(set.node(1).status().role).toBe("stopped");
    set.start(3, 1);
    await set.expectVoters(1, 2, 3);
    await set.expectOneCluster();
  });

  it.each([2, 3, 5])("repairs the first replica, restarted with size %i", async (size) => {
    const set = await startSet(size, [1, 2, 3]);
    set.wipe(1);
    await set.world.runFor(2_000);
    set.start(size, 1);
    await set.expectVoters(1, 2, 3);
    await set.expectOneCluster();
  });

  it("creates no cluster if only DNS reveals the later members, even once they stop", async () => {
    const set = await startSet(5, five);
    set.wipe(1, 2, 3);
    set.isHidden = (asker) => asker > 3;
    set.start(3, 1, 2, 3);
    await set.world.runFor(3_000);
    set.stop(4, 5);
    set.start(3, 1, 2, 3);
    await set.world.runFor(5_000);
    expect(set.clusterIds.size).toBe(1);
    expect(set.node(1).status().isRecovering).toBe(true);
  });

  it("creates no cluster if a later member that DNS omits dials any initial member", async () => {
    const set = await startSet(6, five);
    set.wipe(1, 2, 3);
    set.isHidden = (asker, id) => (asker > 3 ? id !== 3 : id > 3);
    set.start(3, 1, 2, 3);
    await set.world.runFor(6_000);
    expect(set.clusterIds.size).toBe(1);
    expect(set.node(1).status().isRecovering).toBe(true);
  });

  it("keeps the data of a later member that was away while a new cluster formed", async () => {
    const set = await startSet(10, [1, 2, 3, 4]);
    const { lastIndex } = set.node(4).status();
    set.wipe(1, 2, 3);
    set.stop(4);
    set.start(3, 1, 2, 3);
    await set.expectVoters(1, 2, 3);
    set.start(3, 4);
    await set.world.runFor(4_000);
    expect(set.node(4).status()).toMatchObject({ leaderId: 0, lastIndex });
    expect(set.node(1).membership()).toHaveLength(3);
  });

  it("creates no cluster while a replica below the size is stopped", async () => {
    const set = await startSet(7, five);
    set.wipe(1, 2, 3, 4);
    set.stop(5);
    set.start(5, 1, 2, 3, 4);
    await set.world.runFor(6_000);
    expect(set.clusterIds.size).toBe(1);
  });
});

describe("scaling", () => {
  it.each([3, 4])("keeps replica %i demoted after a restart and a lost volume", async (id) => {
    const set = await startSet(id, [1, 2, 3, 4]);
    await set.world.runUntilSettled(set.node(1).demote(id));
    for (const isWiped of [false, true]) {
      if (isWiped) set.wipe(id);
      set.start(3, id);
      await set.world.runFor(10_000);
      expect(set.node(id).membership()[id - 1]).toMatchObject({ id, membership: "learner" });
      await set.expectOneCluster();
    }
  });

  it.each([
    [3, "kept"],
    [3, "replaced"],
    [5, "kept"],
    [5, "replaced"],
  ])("goes from 3 to 5, 3 and 5 replicas with size %i and %s volumes", async (size, volumes) => {
    const set = await startSet(size, [1, 2, 3]);
    const seen = new Set<string>();
    set.node(1).events.on("membership:changed", ({ learners }) => {
      for (const id of learners) seen.add(`learner ${id}`);
    });
    set.start(size, 4, 5);
    await set.expectVoters(...five);
    expect(seen).toEqual(new Set(["learner 4", "learner 5"]));
    expect(set.logs.filter((line) => line.includes(" error "))).toEqual([]);
    // Node 5 sees its removal and keeps running. Node 4 misses its own.
    await remove(set, 5);
    set.stop(4);
    await set.world.runFor(4_000);
    await remove(set, 4);
    await set.expectVoters(1, 2, 3);
    set[volumes === "kept" ? "stop" : "wipe"](4, 5);
    await set.write(2);
    set.start(size, 4, 5);
    if (volumes === "kept") await expectRemovedUntilAdded(set, 4, 5);
    await set.expectVoters(...five);
    set.stop(1, 2);
    await set.expectOneCluster();
  });

  it("keeps a removed replica out after a quarantine has emptied its log", async () => {
    const set = await startSet(16, [1, 2, 3, 4]);
    await remove(set, 4);
    set.stop(4);
    const { disk } = set.world.process("10.0.0.4");
    disk.restore(new Map(disk.durableImage()).set("/data/node.json", Uint8Array.of(0)));
    // The second start finds only what the quarantine has left.
    for (const waitMs of [3_000, 0]) {
      set.start(3, 4);
      await set.world.runFor(waitMs);
    }
    expect(set.logs.join("\n")).toMatch(/^4 .* were quarantined/m);
    await expectRemovedUntilAdded(set, 4);
    await set.expectVoters(1, 2, 3, 4);
    await set.expectOneCluster();
  });

  it.each([
    ["before it is added", (set: ReplicaSet) => set.world.runFor(200)],
    [
      "once it is added",
      (set: ReplicaSet) => set.world.runUntil(() => set.node(1).membership().length === 4),
    ],
    [
      "once it has entries",
      (set: ReplicaSet) => set.world.runUntil(() => set.node(4).status().lastIndex > 0),
    ],
  ])("completes the first join of a replica that crashes %s", async (_, wait) => {
    const set = await startSet(17, [1, 2, 3]);
    set.start(3, 4);
    await set.world.runFor(100);
    await wait(set);
    set.stop(4);
    set.start(3, 4);
    await set.expectVoters(1, 2, 3, 4);
    await set.expectOneCluster();
  });

  it("keeps replicas that were stopped but not removed as voters", async () => {
    const set = await startSet(8, five);
    set.stop(4, 5);
    await set.world.runFor(5_000);
    await set.write(1);
    expect(set.node(1).membership()).toHaveLength(5);
    set.start(3, 4, 5);
    await set.expectVoters(...five);
    await set.expectOneCluster();
  });

  it("neither promotes nor readmits a node that is not at its replica's address", async () => {
    const set = await startSet(9, [1, 2, 3, 4]);
    await remove(set, 4);
    set.wipe(4);
    set.isHidden = (_, id) => id > 3;
    set.start(3, 4, 5);
    await set.world.runFor(12_000);
    expect(set.node(1).membership().slice(3)).toMatchObject([{ id: 5, membership: "learner" }]);
    set.isHidden = () => false;
    await set.expectVoters(...five);
  });

  it.each([
    ["a revoked certificate", { serialNumber: "0BAD" }],
    ["another node's certificate", { nodeId: 9 }],
    ["another cluster's certificate", { cluster: "other" }],
  ])("does not readmit a replica whose name leads to %s", async (_, changes) => {
    const set = await startSet(10, [1, 2, 3, 4]);
    await remove(set, 4);
    await set.world.runUntilSettled(set.node(1).revokeCertificate("0BAD", { skipChecksum: true }));
    const identity = { ...createReplicaIdentity(4), ...changes };
    const host = set.world.process("10.0.0.9", { identity });
    const rpc = createRpc({ clock: host.clock, scheduler: host.scheduler });
    const status = set.node(4).status();
    rpc.router.handle(statusMethod, () => status);
    const onConnection = (connection: Connection): void => rpc.serve(connection);
    await set.world.runUntilSettled(
      host.transport.listen({ address: "0.0.0.0:7001", onConnection }),
    );
    set.redirects.set(4, "10.0.0.9");
    set.wipe(4);
    set.start(3, 4);
    await set.world.runFor(8_000);
    expect(set.node(1).membership()).toHaveLength(3);
    set.redirects.clear();
    await set.expectVoters(1, 2, 3, 4);
  });
});

describe("restore", () => {
  it("forms a cluster that repairs and admits replicas, and rejects an old volume", async () => {
    const set = await startSet(11, five);
    const backup = await set.backup(1);
    set.wipe(4);
    set.stop(5);
    await set.restore(backup, 3, 1, 2, 3);
    set.start(3, 2, 3, 4);
    await set.world.runFor(2_000);
    set.start(3, 1);
    await set.expectVoters(1, 2, 3, 4);
    await set.write(4);
    set.start(3, 5);
    await set.world.runFor(2_000);
    expect(set.node(5).status().leaderId).toBe(0);
    expect(set.node(1).membership()).toHaveLength(4);
    set.wipe(1, 5);
    set.start(3, 1, 5);
    await set.expectVoters(...five);
    await set.expectOneCluster();
  });

  it.each([2, 5])("ignores a size that changes from 3 to %i before the start", async (size) => {
    const set = await startSet(12, [1, 2, 3]);
    await set.restore(await set.backup(1), 3, 1, 2, 3);
    set.start(size, 1, 2, 3);
    await set.expectVoters(1, 2, 3);
    await set.expectOneCluster();
  });

  it.each([1, 3])("waits for a first replica that is empty and has size %i", async (size) => {
    const set = await startSet(13, [1, 2, 3]);
    const backup = await set.backup(1);
    set.wipe(1);
    await set.restore(backup, 3, 2, 3);
    set.start(3, 2, 3);
    set.start(size, 1);
    await set.world.runFor(13_000);
    expect(set.clusterIds.size).toBe(0);
    expect(set.logs.join("\n")).toMatch(/1 warn .* ordinal 1 was restored from a backup/);
    await set.restore(backup, 3, 1);
    set.start(3, 1);
    await set.expectVoters(1, 2, 3);
    await set.expectOneCluster();
  });

  it("creates no empty cluster while restored replicas that DNS omits dial it", async () => {
    const set = await startSet(15, [1, 2, 3]);
    const backup = await set.backup(1);
    set.wipe(1);
    await set.restore(backup, 3, 2, 3);
    set.isHidden = (asker, id) => asker === 1 && id !== 1;
    set.start(1, 1, 2, 3);
    await set.world.runFor(15_000);
    expect(set.clusterIds.size).toBe(0);
    set.wipe(2, 3);
    await set.expectVoters(1);
  });
});

describe("recovery from lost quorum", () => {
  it("admits replicas that have the old cluster's ID only after they are emptied", async () => {
    const set = await startSet(14, [1, 2, 3]);
    set.wipe(1, 2);
    set.start(3, 1, 2);
    await set.world.runFor(2_000);
    await set.recover(3, 3);
    set.start(3, 1, 2, 3);
    await set.world.runFor(4_000);
    expect([1, 2, 3].map((id) => set.node(id).status().leaderId)).toEqual([0, 0, 3]);
    set.wipe(1, 2);
    set.start(3, 1, 2);
    await set.expectVoters(1, 2, 3);
    await set.expectOneCluster();
  });

  // RECOVERY_SEEDS=500 runs more.
  it.each(Array.from({ length: Number(process.env.RECOVERY_SEEDS ?? 3) }, (_, seed) => seed))(
    "reuses the IDs under random restarts, seed %i",
    async (seed) => {
      const set = await startSet(seed, five);
      const { random } = set.world.process("operator");
      const pick = (count: number): number => random.uint32() % count;
      const survivor = 1 + ((2 * seed) % 5);
      await set.write(survivor);
      set.wipe(...five.filter((id) => id !== survivor));
      await set.recover(5, survivor);
      // A replica that catches up then passes through each earlier membership.
      set.options = { tuning: { maxAppendBytes: 64 } };
      set.start(5, ...five);
      for (let step = 0; step < 12; step++) {
        await set.world.runFor(pick(2) === 0 ? pick(1_500) : pick(60));
        const id = pick(2) === 0 ? survivor : 1 + pick(5);
        if (set.nodes.has(id)) set.stop(id);
        else set.start(5, id);
      }
      set.start(5, ...five.filter((id) => !set.nodes.has(id)));
      await set.expectVoters(...five);
      await set.write(1 + pick(5));
      await set.expectOneCluster();
    },
  );
});

// DISCOVERY_SEEDS=1000 runs more.
const seeds = Array.from({ length: Number(process.env.DISCOVERY_SEEDS ?? 15) }, (_, seed) => seed);

it.each(seeds)("forms one cluster under random starts, DNS and wipes, seed %i", async (seed) => {
  const set = new ReplicaSet(seed);
  const { random } = set.world.process("operator");
  const pick = (count: number): number => random.uint32() % count;
  const disturb = async (getSize: () => number, wipeable: number[]): Promise<void> => {
    for (let step = 0; step < 12; step++) {
      const id = 1 + pick(5);
      const hidden = Array.from({ length: 36 }, () => pick(8) === 0);
      set.isHidden = (asker, other) => hidden[6 * asker + other] === true;
      if (wipeable.includes(id) && pick(2) === 0) set.wipe(id);
      if (pick(5) === 0) set.stop(id);
      else set.start(getSize(), id);
      await set.world.runFor(pick(3) === 0 ? pick(2_500) : pick(60));
    }
    set.isHidden = () => false;
  };
  let size = [1, 3, 3, 5][pick(4)] ?? 3;
  // Only replicas that cannot hold a quorum's data lose their volumes.
  await disturb(() => size, size === 1 ? [] : [2 + pick(4)]);
  if (size === 1) {
    // A cluster of one accepts the other replicas once its member has a larger size.
    set.start(1, ...five.filter((id) => !set.nodes.has(id)));
    await set.expectVoters(1);
    size = 5;
    set.start(size, 1);
  }
  set.start(size, ...five.filter((id) => !set.nodes.has(id)));
  await set.expectVoters(...five);
  await set.write(1 + pick(5));
  await disturb(() => 3 + pick(4), [1 + pick(5), 1 + pick(5)]);
  set.start(size, ...five.filter((id) => !set.nodes.has(id)));
  await set.expectVoters(...five);
  await set.expectOneCluster();
  // All initial volumes are replaced. The only trace of the cluster is the record of node 5.
  set.wipe(1, 2, 3, 4);
  const smallSize = 1 + pick(4);
  for (let step = 0; step < 8; step++) {
    const late = 1 + pick(8);
    set.isHidden = (asker, id) => asker === 5 || (id === late && id !== 5);
    const id = 1 + pick(4);
    if (pick(2) === 0) set.wipe(id);
    set.start(smallSize, id, ...[1, 2, 3, 4].filter((one) => one !== id && !set.nodes.has(one)));
    await set.world.runFor(pick(3) === 0 ? 1_500 : pick(60));
  }
  expect(set.clusterIds.size).toBe(1);
});
