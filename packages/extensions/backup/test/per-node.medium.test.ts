import { createClient } from "@octopii/core";
import { MemoryDestination } from "@octopii/test-helpers/memory-destination";
import { claimOwnBackupMethod } from "@octopii/test-helpers/own-methods";
import { asClient, getAddress, getSystem } from "@octopii/test-helpers/simulated-cluster";
import { describe, expect, it } from "vitest";
import { readBackups } from "./support/backups.ts";
import { createPerNode, startPerNode } from "./support/start-per-node.ts";

const ids = [1, 2, 3];
const tryAnother = "first try another member's";
const others = (id: number) => ids.filter((one) => one !== id);
const large = new Uint8Array(300_000).fill(7);

describe("a member's own backup", () => {
  it("continues after a failover, and on a learner that joins", async () => {
    const cluster = await startPerNode();
    const before = await cluster.mark();
    const { id } = cluster.leader();
    cluster.crash(id);
    await cluster.elect();
    const join = getAddress(cluster.leader().id);
    const members = [...ids, 4].map((one) => ({ id: one, address: getAddress(one) }));
    await cluster.startNode(4, { options: { join, members } });
    await cluster.waitForBackup();
    const after = await cluster.mark();
    await cluster.mark();
    await cluster.waitForBackup();
    expect(cluster.node(4).status().members.at(-1)).toMatchObject({ id: 4, membership: "learner" });
    for (const one of [...others(id), 4])
      expect((await cluster.read(one).replay({ time: after })).rows.size).toBe(3);
    const replayed = await cluster.read(cluster.leader().id).replay({ time: before });
    expect(replayed).toMatchObject({ node: cluster.leader().id, rows: { size: 2 } });
  });

  it("adds no log entry and no object while the cluster is idle", async () => {
    const cluster = await startPerNode();
    await cluster.world.runFor(5_000);
    const count = () => [cluster.leader().status().lastIndex, cluster.getDisk(1).puts.length];
    const before = count();
    await cluster.world.runFor(60_000);
    expect(count()).toEqual(before);
    for (const node of cluster.nodes)
      expect(cluster.now() - (node.status().lastBackupAt ?? 0)).toBeLessThan(1_000);
    await cluster.write(20);
    await cluster.waitForBackup();
    expect(cluster.leader().status().lastIndex).toBe((before[0] as number) + 20);
  });

  it("refuses a time or a file that it missed, and names the other members", async () => {
    const cluster = await startPerNode();
    const { id } = cluster.follower();
    const leader = cluster.leader();
    cluster.crash(id);
    await cluster.run(leader.files.put("brief", large));
    const time = await cluster.mark();
    await cluster.run(leader.files.delete("brief"));
    await cluster.waitForBackup();
    await cluster.world.runFor(30_000);
    await cluster.start(id);
    await cluster.waitForBackup();
    const { revision, files } = await cluster.read(leader.id).replay({ time });
    expect(files).toMatchObject({ count: 1, lostCount: 0 });
    const { replay } = cluster.read(id);
    await expect(replay({ time })).rejects.toThrow(RegExp(`next write late.*${tryAnother}`));
    await expect(replay({ revision })).rejects.toThrow(RegExp(`"brief".*${tryAnother}`));
    expect((await replay()).rows.size).toBe(2);
  });

  it("refuses the time at which it recorded a late entry, if its history ends there", async () => {
    const cluster = await startPerNode();
    const { id } = cluster.follower();
    cluster.crash(id);
    await cluster.mark();
    await cluster.run(cluster.leader().files.put("large", large));
    await cluster.mark();
    await cluster.world.runFor(5_000);
    // The file holds back the last write.
    cluster.getDisk(id).before = (operation, name) => {
      if (operation === "put" && name.includes("/files/")) throw new Error("EIO");
    };
    await cluster.start(id);
    await cluster.world.runFor(5_000);
    const { rows, createdAt: time } = await cluster.read(id).replay();
    expect(rows.size).toBe(2);
    expect((await cluster.read(cluster.leader().id).replay()).rows.size).toBe(3);
    await expect(cluster.read(id).replay({ time })).rejects.toThrow(/ends before/);
  });

  it("uploads the files again after its disk was rolled back", async () => {
    const cluster = await startPerNode();
    const { id } = cluster.follower();
    const { objects } = cluster.getDisk(id);
    const old = new Map(objects);
    await cluster.run(cluster.leader().files.put("large", large));
    await cluster.mark();
    await cluster.waitForBackup();
    objects.clear();
    for (const [name, bytes] of old) objects.set(name, bytes);
    await cluster.mark();
    await cluster.waitForBackup();
    expect(await cluster.read(id).replay()).toMatchObject({
      rows: { size: 3 },
      files: { count: 1, lostCount: 0 },
    });
  });

  it.each(["crash", "wipe"] as const)("continues after a %s with a gap", async (fault) => {
    const cluster = await startPerNode({ trailingEntries: 0 });
    const { id } = cluster.follower();
    const host = cluster.world.process("client", { identity: asClient("admin") });
    const client = createClient({ addresses: ids.map(getAddress) }, getSystem(host));
    cluster[fault](id);
    const time = await cluster.mark();
    await cluster.mark();
    for (const node of cluster.nodes) await cluster.run(client.purgeLogAt(getAddress(node.id)));
    // The purge has waited for each member's own upload.
    for (const other of others(id))
      expect((await cluster.read(other).replay({ time })).rows.size).toBe(2);
    await cluster.start(id);
    await cluster.waitForBackup();
    await expect(cluster.read(id).replay({ time })).rejects.toThrow(tryAnother);
    expect(await cluster.read(id).list()).toMatchObject([{ ranges: [{}, {}] }]);
    expect((await cluster.read(id).replay()).rows.size).toBe(3);
  });

  it("abandons the upload of a file that was deleted within a gap", async () => {
    const cluster = await startPerNode({ trailingEntries: 0 });
    const { id } = cluster.follower();
    const leader = cluster.leader();
    let attempts = 0;
    cluster.getDisk(id).before = (operation, name) => {
      if (operation !== "put" || !name.includes("/files/")) return;
      attempts++;
      throw new Error("EIO");
    };
    await cluster.run(leader.files.put("brief", large));
    await cluster.within(() => attempts > 0);
    const fault = cluster.world.network.isolate(`n${id}`);
    await cluster.run(leader.files.delete("brief"));
    await cluster.mark();
    await cluster.waitForBackup(others(id));
    const host = cluster.world.process("client", { identity: asClient("admin") });
    const client = createClient({ addresses: others(id).map(getAddress) }, getSystem(host));
    for (const other of others(id)) await cluster.run(client.purgeLogAt(getAddress(other)));
    fault.heal();
    await cluster.waitForBackup();
    await cluster.mark();
    await cluster.waitForBackup();
    // The request that was running has a few retries left.
    await cluster.world.runFor(30_000);
    const before = attempts;
    await cluster.world.runFor(30_000);
    expect(attempts).toBe(before);
    expect(await cluster.read(id).list()).toMatchObject([{ ranges: [{}, {}] }]);
  });

  it("refuses the writes of a cluster whose data volumes were rolled back", async () => {
    const cluster = await startPerNode();
    const images = ids.map(cluster.image);
    await cluster.mark();
    await cluster.waitForBackup();
    cluster.crash(...ids);
    for (const [at, image] of images.entries()) cluster.getProcess(at + 1).disk.restore(image);
    await cluster.start();
    await cluster.write(5);
    await cluster.within(() => ids.every((id) => cluster.getAlarm(id)?.includes("rolled back")));
    expect((await cluster.read(1).replay()).rows.size).toBe(2);
  });

  it("needs a claim only after the member has missed about 250 terms", async () => {
    const cluster = await startPerNode();
    await cluster.crashLeader();
    await cluster.waitForBackup();
    await cluster.world.runFor(11_000);
    const { id } = cluster.follower();
    for (const terms of [20, 260]) {
      cluster.crash(id);
      for (let left = terms; left > 0; left--) {
        await cluster.run(cluster.leader().transferLeadership(cluster.follower().id));
        await cluster.world.runFor(120);
      }
      await cluster.start(id);
      if (terms === 20) await cluster.waitForBackup();
    }
    await cluster.within(() => cluster.getAlarm(id)?.includes("over 250 elections"));
    await cluster.run(cluster.leader().claimBackup());
    await cluster.waitForBackup();
  });

  it("raises the alarm if it has a leader, but passes no barrier", async () => {
    const cluster = await startPerNode();
    const { id } = cluster.follower();
    cluster.getProcess(id).disk.stall(30_000);
    await cluster.write(1);
    await cluster.within(() => cluster.getAlarm(id)?.includes("has not caught up"));
    await cluster.waitForBackup();
  });

  it("has the last writes when the nodes close in turn, or all at once", async () => {
    const cluster = createPerNode();
    for (const id of ids) cluster.own.set(id, { maxLagMs: 60_000 });
    for (const count of [1, 2]) {
      await cluster.start();
      await cluster.within(() => cluster.nodes.every((node) => node.status().lastBackupAt));
      await cluster.write(1);
      if (count === 1) for (const node of cluster.nodes) await cluster.run(node.close());
      else await cluster.run(Promise.all(cluster.nodes.map((node) => node.close())));
      for (const id of ids) expect((await cluster.read(id).replay()).rows.size).toBe(count);
    }
    expect(cluster.logs.filter((line) => /Closing with|Backup step/.test(line))).toEqual([]);
  });

  it("does not delay close() for a disk that hangs", async () => {
    const cluster = await startPerNode();
    const node = cluster.follower();
    cluster.getDisk(node.id).before = () => new Promise(() => undefined);
    await cluster.write(1);
    await cluster.within(() => cluster.getAlarm(node.id));
    const startedAt = cluster.now();
    await cluster.run(node.close());
    expect(cluster.now() - startedAt).toBeLessThan(1_000);
    expect(cluster.logs).toContain(
      `${node.id} error Closing with writes that are not in the backup`,
    );
  });
});

describe("a claim", () => {
  it("replaces only a new disk's history, and names a member that is down", async () => {
    const cluster = await startPerNode();
    const leader = cluster.leader();
    const [replaced, down] = others(leader.id) as [number, number];
    const [{ history } = { history: 0 }] = await cluster.read(leader.id).list();
    cluster.getDisk(replaced).objects.clear();
    await cluster.within(() => cluster.getAlarm(replaced));
    cluster.crash(down);
    await expect(cluster.run(leader.claimBackup())).rejects.toThrow(
      RegExp(`^2 of 3 members have claimed.* Node ${down}: `),
    );
    await cluster.waitForBackup();
    expect(await cluster.read(leader.id).list()).toMatchObject([{ history }]);
    expect((await cluster.read(replaced).replay()).rows.size).toBe(1);
  });

  it("needs the permission claimBackup on a single member too", async () => {
    const { world, run } = await startPerNode();
    const claim = (role: "admin" | "read-write") => {
      const host = world.process(role, { identity: asClient(role) });
      const client = createClient({ addresses: [getAddress(1)] }, getSystem(host));
      return run(client.call(claimOwnBackupMethod, undefined));
    };
    await expect(claim("read-write")).rejects.toMatchObject({ code: "OCTOPII_PERMISSION_DENIED" });
    expect(await claim("admin")).toBeNull();
  });
});

describe("a misconfiguration raises an alarm within a minute", () => {
  it("if the disks are local, but perNode is missing", async () => {
    const cluster = createPerNode();
    for (const id of ids) cluster.own.set(id, { destination: "/backup", perNode: false });
    await cluster.start();
    const { id } = await cluster.elect();
    const isNamed = (one: number) => cluster.getAlarm(one)?.includes("set backup.perNode");
    await cluster.within(() => others(id).every(isNamed));
    cluster.crash(id);
    const next = await cluster.elect();
    await cluster.within(() => cluster.getAlarm(next.id)?.includes("has stopped"));
    expect(isNamed(next.id)).toBe(true);
  });

  it("if the nodes share a destination", async () => {
    const cluster = createPerNode();
    for (const id of ids) cluster.own.set(id, { destination: cluster.getDisk(1) });
    await cluster.start();
    await cluster.write(2);
    const isRefused = (id: number) => cluster.getAlarm(id)?.includes("with backup.perNode");
    await cluster.within(() => ids.filter(isRefused).length === 2);
    await cluster.waitForBackup(ids.filter((id) => !isRefused(id)));
    expect((await cluster.read(1).replay()).rows.size).toBe(2);
  });

  it.each([
    ["perNode", { perNode: false }],
    ["backup", null],
  ])("if one node lacks %s, whether it follows or leads", async (_name, own) => {
    const cluster = await startPerNode();
    const { id } = cluster.follower();
    cluster.own.set(id, own);
    await cluster.restart(id);
    await cluster.within(() => cluster.getAlarm(id)?.includes("has the option backup.perNode"));
    await cluster.waitForBackup(others(id));
    await expect(cluster.run(cluster.leader().claimBackup())).rejects.toThrow(
      `Node ${id}: It lacks`,
    );
    await cluster.run(cluster.leader().transferLeadership(id));
    await cluster.write(1);
    await cluster.within(() => ids.every((one) => cluster.getAlarm(one)?.includes("perNode")));
    cluster.own.delete(id);
    await cluster.restart(id);
    await cluster.waitForBackup();
  });

  it("if a disk vanishes, or is missing at a start", async () => {
    const cluster = await startPerNode();
    const { id } = cluster.leader();
    const { objects } = cluster.getDisk(id);
    const unmounted = new Map(objects);
    objects.clear();
    await cluster.write(1);
    await cluster.within(() => cluster.getAlarm(id)?.includes("mounted"));
    await cluster.waitForBackup(others(id));
    objects.clear();
    await cluster.restart(id);
    await cluster.within(() => cluster.getAlarm(id)?.includes("this node has uploaded before"));
    expect(objects.size).toBe(0);
    for (const [name, bytes] of unmounted) objects.set(name, bytes);
    await cluster.waitForBackup();
    expect(await cluster.read(id).list()).toHaveLength(1);
  });
});

it("raises no alarm on the followers of a real share, even if one pauses", async () => {
  const cluster = createPerNode();
  const share = cluster.world.process("share").fileSystem;
  for (const id of ids) {
    cluster.own.set(id, { destination: "/share", perNode: false });
    const fileSystem = new Proxy(cluster.getProcess(id).fileSystem, {
      get(local, name) {
        const value = Reflect.get(local, name);
        if (typeof value !== "function") return value;
        return (...args: unknown[]) => {
          const target = String(args[0]).startsWith("/share") ? share : local;
          return Reflect.apply(Reflect.get(target, name), target, args);
        };
      },
    });
    await cluster.startNode(id, { dependencies: { fileSystem } });
  }
  await cluster.write(1);
  await cluster.waitForBackup();
  const paused = cluster.getProcess(cluster.follower().id);
  paused.pause();
  await cluster.world.runFor(35_000);
  paused.resume();
  await cluster.world.runFor(45_000);
  const alarms = cluster.events.flat().filter(({ type }) => type === "alarm");
  expect(JSON.stringify(alarms)).not.toContain("backupLate");
});

it.each([1, 3])("forms no empty cluster while only node %i has a backup", async (id) => {
  const cluster = await startPerNode();
  cluster.wipe(...ids);
  for (const other of others(id)) cluster.getDisk(other).objects.clear();
  await cluster.start();
  await cluster.expectNoLeader(20_000);
  expect(cluster.logs.join("\n")).toMatch(RegExp(`^${id} warn .* has a backup of cluster`, "m"));
  for (const one of ids) await cluster.restart(one);
  await cluster.expectNoLeader(10_000);
});

it("changes from a share to perNode with a rolling restart, and back", async () => {
  const cluster = createPerNode();
  const shared = { destination: new MemoryDestination(), perNode: false };
  for (const id of ids) cluster.own.set(id, shared);
  await cluster.start();
  for (const own of [{}, shared, {}]) {
    await cluster.mark();
    await cluster.waitForBackup();
    for (const id of ids) {
      cluster.own.set(id, own);
      await cluster.restart(id);
      await cluster.mark();
    }
    await cluster.run(cluster.leader().claimBackup());
  }
  await cluster.waitForBackup();
  for (const id of ids) expect((await cluster.read(id).replay()).rows.size).toBe(12);
  expect((await readBackups(cluster, shared.destination).replay()).rows.size).toBeGreaterThan(8);
});
