import { createCluster, members } from "@octopii/test-helpers/simulated-cluster";
import { withWrites } from "@octopii/test-helpers/writes";
import { repairWalrus } from "@octopii/walrus/tools";
import { describe, expect, it } from "vitest";
import { keyValueClient, keyValueStore, recoverCluster } from "../../src/index.ts";
import { bytes, createIdentity, createTestNode } from "../support/nodes.ts";

type Image = Map<string, Uint8Array>;
const options = { snapshotThreshold: 10, trailingEntries: 2, tuning: { logSegmentBytes: 16_384 } };

const find = (image: ReadonlyMap<string, Uint8Array>, pattern: RegExp): string[] =>
  [...image.keys()].filter((path) => pattern.test(path));
const segments = /^\/data\/log\/.*\.wal$/;
const snapshots = /^\/data\/snapshots\/.*\.snapshot$/;
const identity = /^\/data\/node\.json$/;
const dataFiles = /^\/data\/((log|snapshots)\/.*\.(wal|snapshot)|node\.json)$/;

/** Flips one bit in each matching file. A negative offset counts from the end. */
const flip = (pattern: RegExp, offset: number) => (image: Image) => {
  for (const path of find(image, pattern)) {
    const file = (image.get(path) as Uint8Array).slice();
    const at = offset < 0 ? file.length + offset : offset;
    file[at] = (file[at] as number) ^ 2;
    image.set(path, file);
  }
};
const remove = (pattern: RegExp) => (image: Image) => {
  for (const path of find(image, pattern)) image.delete(path);
};

function restoreQuarantinedLog(image: Image): void {
  remove(/^\/data\/log\//)(image);
  for (const path of find(image, /quarantine\/1\/log/))
    image.set(path.replace("quarantine/1/", ""), image.get(path) as Uint8Array);
}

/** Commits writes that only the leader and `damaged` have, then crashes every node. */
async function crashAfterWrites(seed: number) {
  const cluster = withWrites(createCluster(keyValueStore, { seed, options }));
  await cluster.start(1, 2, 3);
  await cluster.write(1);
  const leader = (await cluster.elect()).id;
  const [damaged, lagging] = [1, 2, 3].filter((id) => id !== leader) as [number, number];
  cluster.crash(lagging);
  await cluster.write(14);
  await cluster.world.runFor(100);
  cluster.crash(leader, damaged);
  return { cluster, leader, damaged, lagging };
}

function expectQuarantined(before: ReadonlyMap<string, Uint8Array>, after: Image): void {
  for (const path of find(before, dataFiles))
    expect(after.has(path.replace("/data/", "/data/quarantine/1/")), path).toBe(true);
  for (const path of find(before, snapshots))
    expect(after.get(path.replace("/data/", "/data/quarantine/1/"))).toEqual(before.get(path));
}

describe("a member with damaged files", () => {
  it.each([
    ["a corrupt log header", flip(segments, 20)],
    ["corrupt entries and hard states", flip(segments, 700)],
    ["a missing log", remove(segments)],
    ["a corrupt snapshot version", flip(snapshots, 8)],
    ["a corrupt snapshot header", flip(snapshots, 24)],
    ["corrupt snapshot data", flip(snapshots, -80)],
    ["a missing snapshot", remove(snapshots)],
    ["a corrupt format number in node.json", flip(identity, 10)],
    ["a corrupt cluster name in node.json", flip(identity, 24)],
    ["a missing node.json", remove(identity)],
    ["an empty directory", remove(/./)],
  ])("loses no write and is repaired after %s", async (name, damage) => {
    const { cluster, leader, damaged, lagging } = await crashAfterWrites(name.length);
    cluster.tamper(damaged, damage);
    const before = cluster.image(damaged);
    await cluster.start(damaged, lagging);
    await cluster.expectNoLeader(1_000);
    cluster.crash(damaged);
    await cluster.start(damaged);
    await cluster.expectNoLeader(1_000);
    expect(cluster.node(damaged).status().isRecovering).toBe(true);
    expectQuarantined(before, new Map(cluster.image(damaged)));
    await cluster.start(leader);
    await cluster.expectAllWrites(damaged);
    cluster.crash(leader);
    await cluster.world.runFor(1_500);
    await cluster.write(1);
    await cluster.expectAllWrites(lagging);
  });

  it.each(["crash", "kill"] as const)(
    "keeps its files and does not vote after a %s at any step of the quarantine",
    async (how) => {
      const { cluster, damaged } = await crashAfterWrites(1);
      cluster.tamper(damaged, flip(snapshots, -80));
      const before = cluster.image(damaged);
      const { world } = cluster;
      const { disk } = world.process(`n${damaged}`);
      let isMoving = false;
      for (let step = 1, hasStarted = false; !hasStarted; step++) {
        disk.restore(before);
        let operations = 0;
        disk.faults.hook = (operation) => {
          if (!["read", "size", "close", "readDirectory"].includes(operation)) operations++;
          return null;
        };
        const started = cluster.create(damaged).start();
        started.then(() => (hasStarted = true), String);
        await world.runUntil(() => hasStarted || operations >= step);
        world.process(`n${damaged}`)[how]();
        isMoving ||= cluster.image(damaged).has("/data/quarantine/moving");
        await cluster.start(damaged);
        expect(cluster.node(damaged).status()).toMatchObject({ isRecovering: true, lastIndex: 0 });
        cluster.crash(damaged);
        const moved = find(cluster.image(damaged), /quarantine/).map((path) =>
          path.replace(/quarantine\/\d+\//, ""),
        );
        expect(moved).toEqual(expect.arrayContaining(find(before, dataFiles)));
      }
      expect(isMoving).toBe(true);
    },
  );

  it("serves no read before its repair", async () => {
    const { cluster, damaged } = await crashAfterWrites(1);
    cluster.tamper(damaged, flip(segments, 700));
    await cluster.start(damaged);
    const client = keyValueClient(cluster.node(damaged));
    for (const consistency of ["stale", "linearizable"] as const) {
      const read = client.get("key 0", { consistency, timeoutMs: 200 });
      await expect(cluster.run(read)).rejects.toMatchObject({ code: "OCTOPII_UNAVAILABLE" });
    }
  });

  it("replaces and keeps a snapshot that it finds corrupt while sending it", async () => {
    const { cluster, leader, damaged, lagging } = await crashAfterWrites(9);
    await cluster.start(leader, damaged);
    await cluster.write(1);
    await cluster.world.runFor(200);
    const { id } = await cluster.elect();
    for (const path of find(cluster.image(id), snapshots)) {
      const size = cluster.image(id).get(path)?.length ?? 0;
      cluster.world.process(`n${id}`).disk.flipByte(path, size - 80, 2);
    }
    await cluster.start(lagging);
    await cluster.expectAllWrites(lagging);
    const { disk } = cluster.world.process(`n${id}`);
    expect(disk.listDirectory("/data/snapshots")).toContain("last.corrupt");
  });

  it("keeps three quarantines, including the first one since it was last healthy", async () => {
    const { cluster, leader, damaged, lagging } = await crashAfterWrites(2);
    const damageAgain = async (): Promise<string[]> => {
      cluster.crash(damaged);
      cluster.tamper(damaged, flip(identity, 24));
      await cluster.start(damaged);
      return find(cluster.image(damaged), /quarantine.*json/).map(
        (path) => path.split("/")[3] ?? "",
      );
    };
    for (let i = 0; i < 4; i++) await damageAgain();
    expect(await damageAgain()).toEqual(["1", "2", "5"]);
    await cluster.start(leader, lagging);
    await cluster.expectAllWrites(damaged);
    await cluster.world.runFor(200);
    expect(await damageAgain()).toEqual(["2", "5", "6"]);
  });

  it.each(["EACCES", "EMFILE", "ENOSPC", "EIO"])("is not quarantined after %s", async (code) => {
    const { cluster, damaged } = await crashAfterWrites(3);
    const { disk } = cluster.world.process(`n${damaged}`);
    for (const pattern of [identity, segments, snapshots]) {
      disk.faults.hook = (operation, path) =>
        operation === "open" && pattern.test(path) ? code : null;
      await expect(cluster.start(damaged)).rejects.toThrow(code);
      cluster.crash(damaged);
      expect(find(cluster.image(damaged), /quarantine/)).toEqual([]);
    }
  });

  it("moves nothing while another process has locked the log", async () => {
    const { cluster, damaged } = await crashAfterWrites(4);
    cluster.tamper(damaged, remove(identity));
    const other = cluster.world.process("other").mount(cluster.world.process(`n${damaged}`).disk);
    await cluster.world.runUntilSettled(other.lock("/data/log"));
    await expect(cluster.start(damaged)).rejects.toThrow("ELOCKED");
    expect(find(cluster.image(damaged), /quarantine/)).toEqual([]);
  });

  it("waits if it is the only voter, and can be recovered from the quarantine", async () => {
    const own = { members: members.slice(0, 1) };
    const cluster = withWrites(createCluster(keyValueStore, { seed: 5, options: own }));
    const { world } = cluster;
    await cluster.start(1);
    await cluster.write(3);
    cluster.crash(1);
    cluster.tamper(1, flip(identity, 24));
    await cluster.start(1);
    await cluster.expectNoLeader();
    const put = keyValueClient(cluster.node(1)).put("k", bytes("v"), { timeoutMs: 200 });
    await expect(world.runUntilSettled(put)).rejects.toThrow('"octopii recover"');
    const recover = async (): Promise<void> => {
      const { fileSystem, clock, scheduler, random } = world.process("n1").restart();
      const dependencies = { fileSystem, clock, scheduler, random };
      await world.runUntilSettled(repairWalrus("/data/log", {}, { fileSystem, random }));
      const node = { id: 1, cluster: "test", directory: "/data", ...own };
      await world.runUntilSettled(recoverCluster(node, dependencies));
    };
    cluster.crash(1);
    await recover();
    cluster.crash(1);
    await cluster.start(1);
    await cluster.expectAllWrites(1);
  });
});

describe("a member with a flipped bit in its last record", () => {
  /** Flips a bit in the last copy of `text` in the log. */
  const flipLast = (text: string) => (image: Image) => {
    const [path = ""] = find(image, segments);
    flip(segments, Buffer.from(image.get(path) ?? []).lastIndexOf(text))(image);
  };

  it("does not elect a leader that lacks the acknowledged write", async () => {
    const cluster = withWrites(createCluster(keyValueStore, { seed: 12 }));
    await cluster.start(1, 2, 3);
    await cluster.write(1);
    const leader = (await cluster.elect()).id;
    const [damaged, lagging] = [1, 2, 3].filter((id) => id !== leader) as [number, number];
    await cluster.world.runFor(200);
    cluster.crash(lagging);
    await cluster.write(1);
    cluster.crash(leader, damaged);
    cluster.tamper(damaged, flipLast("key 1"));
    await cluster.start(damaged, lagging);
    await cluster.expectNoLeader();
    await cluster.start(leader);
    for (const id of [1, 2, 3]) await cluster.expectAllWrites(id);
  });

  it("waits if it is the only voter, and keeps the earlier writes after a repair", async () => {
    const own = { members: members.slice(0, 1) };
    const cluster = withWrites(createCluster(keyValueStore, { seed: 13, options: own }));
    const { world } = cluster;
    await cluster.start(1);
    await cluster.write(3);
    await world.runUntilSettled(keyValueClient(cluster.node(1)).put("last key", bytes("v")));
    cluster.crash(1);
    cluster.tamper(1, flipLast("last key"));
    await cluster.start(1);
    await cluster.expectNoLeader();
    cluster.crash(1);
    cluster.tamper(1, restoreQuarantinedLog);
    const { fileSystem, clock, scheduler, random } = world.process("n1").restart();
    await world.runUntilSettled(repairWalrus("/data/log", {}, { fileSystem, random }));
    const node = { id: 1, cluster: "test", directory: "/data", ...own };
    await world.runUntilSettled(recoverCluster(node, { fileSystem, clock, scheduler, random }));
    cluster.crash(1);
    await cluster.start(1);
    await cluster.expectAllWrites(1);
  });
});

describe("a member whose log lost its tail while no leader was running", () => {
  /** Commits writes without `lagging`, kills every node, and truncates the log of one. */
  async function loseTail(role: "leader" | "follower", size = 3) {
    const cluster = withWrites(createCluster(keyValueStore, { seed: 11, size }));
    const ids = [1, 2, 3].slice(0, size);
    await cluster.start(...ids);
    await cluster.write(1);
    const leader = (await cluster.elect()).id;
    const [follower = 0, lagging = 0] = ids.filter((id) => id !== leader);
    const [damaged, intact] = role === "leader" ? [leader, follower] : [follower, leader];
    const path = find(cluster.image(damaged), segments).at(-1) as string;
    const length = cluster.image(damaged).get(path)?.findLastIndex(Boolean) ?? 0;
    if (size > 1) cluster.crash(lagging);
    await cluster.write(14);
    await cluster.world.runFor(1_100);
    for (const { id } of cluster.nodes.splice(0)) cluster.getProcess(id).kill();
    const process = cluster.world.process(`n${damaged}`).restart();
    const opened = process.fileSystem.open(path, { mode: "readWrite" });
    await cluster.world.runUntilSettled(opened.then((file) => file.truncate(length)));
    process.kill();
    return { cluster, damaged, intact, lagging };
  }

  it.each(["follower", "leader"] as const)("does not vote if it was the %s", async (role) => {
    const { cluster, damaged, intact, lagging } = await loseTail(role);
    await cluster.start(damaged, lagging);
    await cluster.expectNoLeader();
    expect(cluster.node(damaged).status().isRecovering).toBe(true);
    await cluster.start(intact);
    for (const id of [1, 2, 3]) await cluster.expectAllWrites(id);
  });

  it("can be recovered by force with the shorter log", async () => {
    const { cluster } = await loseTail("leader", 1);
    const { fileSystem, clock, scheduler, random } = cluster.world.process("n1").restart();
    const node = { id: 1, cluster: "test", directory: "/data", members: members.slice(0, 1) };
    await cluster.world.runUntilSettled(
      recoverCluster(node, { fileSystem, clock, scheduler, random }),
    );
    cluster.crash(1);
    await cluster.start(1);
    expect(cluster.node(1).status().isRecovering).toBe(false);
  });
});

describe("a member with a replaced directory", () => {
  it.each([
    ["a member that joined later", 4, undefined],
    ["an initial member", 1, undefined],
    ["an initial member with updated members", 1, [1, 4, 5]],
  ])("is repaired after the membership has changed: %s", async (_, id, listed) => {
    const cluster = withWrites(createCluster(keyValueStore, { seed: 6, options }));
    const { world } = cluster;
    await cluster.start(1, 2, 3);
    await cluster.write(12);
    for (const added of [4, 5]) await cluster.join(added);
    await world.runUntilSettled(cluster.node(1).transferLeadership(5));
    for (const removed of [2, 3]) await world.runUntilSettled(cluster.node(5).remove(removed));
    const lagging = 5 - id;
    cluster.crash(2, 3, lagging);
    await cluster.write(2);
    cluster.wipe(id);
    cluster.crash(5);
    const updated = listed?.map((one) => ({ id: one, address: `n${one}:7000` }));
    await world.runUntilSettled(
      cluster.create(id, { options: updated && { members: updated } }).start(),
    );
    await cluster.start(lagging);
    await cluster.expectNoLeader();
    await cluster.start(5);
    await cluster.expectAllWrites(id);
    cluster.crash(5);
    await world.runFor(1_500);
    await cluster.write(1);
    await cluster.expectAllWrites(lagging);
  });

  it("does not vote when its old directory comes back, and is repaired", async () => {
    const { cluster, leader, damaged, lagging } = await crashAfterWrites(7);
    const old = cluster.image(damaged);
    cluster.wipe(damaged);
    await cluster.start(1, 2, 3);
    await cluster.expectAllWrites(damaged);
    await cluster.world.runFor(2_500);
    cluster.crash(lagging);
    await cluster.world.runFor(1_500);
    await cluster.write(2);
    cluster.crash(leader, damaged);
    cluster.world.process(`n${damaged}`).disk.restore(old);
    await cluster.start(damaged, lagging);
    await cluster.expectNoLeader();
    await cluster.start(leader);
    await cluster.world.runUntil(() => cluster.node(damaged).status().isRecovering);
    await cluster.expectAllWrites(damaged);
  });

  it("does not displace a running process with the same ID", async () => {
    const cluster = withWrites(
      createCluster(keyValueStore, { seed: 8, options: { tuning: { reconnectMaxMs: 200 } } }),
    );
    await cluster.start(1, 2, 3);
    await cluster.write(1);
    const process = cluster.world.process("twin", createIdentity(3));
    const twin = createTestNode(process, 3, keyValueStore(), [], {
      listenAddress: "twin:7000",
      tuning: { reconnectMaxMs: 200 },
    });
    await cluster.world.runUntilSettled(twin.start());
    await cluster.world.runFor(4_000);
    await cluster.write(1);
    await cluster.expectAllWrites(3);
    expect(twin.status()).toMatchObject({ lastIndex: 0, leaderId: 0 });
    expect(cluster.logs.join("\n")).toContain("another process with the same node ID");
  });
});
