import { concatBytes } from "@octopii/common";
import { createCluster } from "@octopii/test-helpers/simulated-cluster";
import { withWrites } from "@octopii/test-helpers/writes";
import { describe, expect, it } from "vitest";
import {
  createClient,
  keyValueClient,
  keyValueStore,
  type Node,
  type NodeOptions,
  restoreBackup,
  verifyBackup,
} from "../../src/index.ts";
import type { BackupProgress } from "../../src/internal.ts";
import { proposeMethod } from "../../src/protocol/methods.ts";
import { adminIdentity, bytes, createIdentity, createTestNode, text } from "../support/nodes.ts";
import { encodeSessionCommand } from "../support/session-command.ts";

const invalid = { code: "OCTOPII_CORE_BACKUP_INVALID" };
const getMembers = (ids: number[], prefix: string) =>
  ids.map((id) => ({ id, address: `${prefix}${id}:7000` }));

async function start(options: Partial<NodeOptions> = {}) {
  const cluster = withWrites(createCluster(keyValueStore, { options }));
  const { world, run } = cluster;
  await cluster.start(1, 2, 3);
  await cluster.write(3);
  const leader = await cluster.elect();
  const take = async (node: Pick<Node, "backup"> = leader): Promise<Uint8Array> => {
    const chunks: Uint8Array[] = [];
    await run(node.backup(new WritableStream({ write: (chunk) => void chunks.push(chunk) })));
    return concatBytes(chunks);
  };
  /** Creates a machine whose disk holds only `/in.backup`. */
  const createHost = (name: string, id: number, backup: Uint8Array) => {
    const created = world.process(name, createIdentity(id));
    created.crash();
    created.disk.restore(new Map([["/in.backup", backup]]));
    return created.restart();
  };
  const restore = async (
    name: string,
    id: number,
    backup: Uint8Array,
    members = getMembers([1, 2, 3], "r"),
  ) => {
    const host = createHost(name, id, backup);
    await run(
      restoreBackup("/in.backup", { id, cluster: "test", directory: "/data", members }, host),
    );
    // The restored directory must survive a power loss.
    host.crash();
    const node = createTestNode(host.restart(), id, keyValueStore(), [], { members });
    await run(node.start());
    return node;
  };
  const get = async (node: Node, key: string) => text(await run(keyValueClient(node).get(key)));
  const follower = cluster.node((leader.id % 3) + 1);
  return { cluster, world, run, leader, follower, take, createHost, restore, get };
}

describe("a backup", () => {
  it("has every acknowledged write, even from a follower in the middle of a snapshot", async () => {
    const { run, leader, follower, take, restore, get } = await start({
      snapshotBytesPerSecond: 200_000,
    });
    const { put } = keyValueClient(leader);
    await run(put("large", new Uint8Array(300_000)));
    await get(follower, "large");
    const earlier = follower.snapshot();
    await run(put("last", bytes("write")));
    const backup = await take(follower);
    await run(earlier);
    expect(await get(await restore("r9", 9, backup, getMembers([9], "r")), "last")).toBe("write");
  });

  it("is durable at its path, and reports progress", async () => {
    const { cluster, world, run, leader } = await start();
    await run(keyValueClient(leader).put("large", new Uint8Array(600_000)));
    const seen: BackupProgress[] = [];
    const info = await run(leader.backup("/a.backup", { onProgress: (one) => seen.push(one) }));
    expect(seen.length).toBeGreaterThan(3);
    expect(seen.at(-1)).toEqual({ transferredBytes: info.bytes, totalBytes: info.bytes });
    cluster.crash(leader.id);
    const host = world.process(`n${leader.id}`).restart();
    expect(await run(verifyBackup("/a.backup", host))).toEqual(info);
  });

  it("leaves the previous file and nothing else when it fails or is aborted", async () => {
    const { world, run, leader } = await start();
    const host = world.process(`n${leader.id}`);
    const info = await run(leader.backup("/a.backup"));
    const controller = new AbortController();
    const options = {
      signal: controller.signal,
      onProgress: () => controller.abort(new Error("no")),
    };
    await expect(run(leader.backup("/a.backup", options))).rejects.toThrow(/^no$/);
    const broken = new WritableStream({ write: () => Promise.reject(new Error("full")) });
    for (const target of ["/missing/a.backup", "/data", broken])
      await expect(run(leader.backup(target))).rejects.toMatchObject({
        code: "OCTOPII_CORE_BACKUP_FAILED",
      });
    expect(await run(host.fileSystem.readDirectory("/"))).toEqual(["a.backup", "data"]);
    expect(await run(verifyBackup("/a.backup", host))).toEqual(info);
  });

  it("waits for a slow stream while newer snapshots replace its own", async () => {
    const { cluster, world, run, leader, createHost } = await start();
    await run(keyValueClient(leader).put("large", new Uint8Array(2_000_000)));
    const chunks: Uint8Array[] = [];
    let resume = (): void => undefined;
    const paused = new Promise<void>((resolve) => {
      resume = resolve;
    });
    const stream = new WritableStream({
      write: (chunk) => paused.then(() => void chunks.push(chunk)),
    });
    let transferred = 0;
    const onProgress = (one: BackupProgress): void => {
      transferred = one.transferredBytes;
    };
    const backup = leader.backup(stream, { onProgress });
    await world.runFor(1_000);
    await cluster.write(1);
    await run(leader.snapshot());
    await world.runFor(1_000);
    expect(transferred).toBeLessThan(600_000);
    resume();
    const info = await run(backup);
    expect(await run(verifyBackup("/in.backup", createHost("h", 1, concatBytes(chunks))))).toEqual(
      info,
    );
  });

  it("reaches a client through any live member, and fails without a quorum", async () => {
    const { cluster, world, run, leader, follower } = await start();
    const host = world.process("client", adminIdentity);
    const { transport, clock, scheduler, random, fileSystem } = host;
    const addresses = getMembers([1, 2, 3], "n").map(({ address }) => address);
    const client = createClient({ addresses }, { transport, clock, scheduler, random, fileSystem });
    cluster.crash(leader.id);
    const info = await run(client.backup("/a.backup"));
    expect(await run(verifyBackup("/a.backup", host))).toEqual(info);
    cluster.crash(follower.id);
    for (const source of [client, ...cluster.nodes])
      await expect(run(source.backup("/b.backup"))).rejects.toMatchObject({
        code: expect.stringMatching(/UNAVAILABLE|TIMEOUT/),
      });
  });
});

describe("a restore", () => {
  it("creates a cluster with other members, which can grow and restart", async () => {
    const { world, run, leader, follower, take, restore, get } = await start();
    await run(leader.updateAddress(leader.id, `n${leader.id}:7000`));
    await run(leader.remove(follower.id));
    const backup = await take();
    const members = getMembers([leader.id, follower.id, 7].sort(), "r");
    const nodes: Node[] = [];
    for (const { id } of members) nodes.push(await restore(`r${id}`, id, backup, members));
    const [first] = nodes as [Node];
    await run(keyValueClient(first).put("new", bytes("value")));
    for (const node of nodes) {
      expect([await get(node, "key 2"), await get(node, "new")]).toEqual(["key 2", "value"]);
      expect(node.membership()).toMatchObject(members);
      expect(node.clusterId).toBe(first.clusterId);
    }
    expect([0, leader.clusterId]).not.toContain(first.clusterId);
    const joining = { members: getMembers([7, 8], "r"), join: "r7:7000" };
    const joined = createTestNode(
      world.process("r8", createIdentity(8)),
      8,
      keyValueStore(),
      [],
      joining,
    );
    await run(joined.start());
    await run(first.addVoter(8, "r8:7000"));
    world.process("r7").crash();
    const restarted = createTestNode(world.process("r7").restart(), 7, keyValueStore(), [], {
      members,
    });
    await run(restarted.start());
    for (const node of [joined, restarted]) expect(await get(node, "key 2")).toBe("key 2");
  });

  it.each(["the old cluster", "another backup", "an earlier restore", "an empty directory"])(
    "does not form a cluster with a node of %s",
    async (kind) => {
      const { cluster, world, run, take, restore, get } = await start();
      const backup = await take();
      await cluster.write(1);
      const other = await take();
      cluster.crash(1, 2);
      const address = kind === "the old cluster" ? "n3:7000" : "x3:7000";
      const members = [...getMembers([1, 2], "r"), { id: 3, address }];
      if (kind === "another backup") await restore("x3", 3, other, members);
      if (kind === "an empty directory")
        await run(
          createTestNode(world.process("x3", createIdentity(3)), 3, keyValueStore(), [], {
            members,
          }).start(),
        );
      if (kind === "an earlier restore") {
        for (const id of [1, 2]) await restore(`x${id}`, id, backup, getMembers([1, 2, 3], "x"));
        await get(await restore("x3", 3, backup, getMembers([1, 2, 3], "x")), "key 0");
        for (const name of ["x1", "x2"]) world.process(name).crash();
      }
      const nodes = [
        await restore("r1", 1, backup, members),
        await restore("r2", 2, backup, members),
      ];
      await world.runFor(kind === "an earlier restore" ? 7_000 : 3_000);
      for (const node of nodes) {
        expect(node.clusterId).toBe(0);
        expect(node.status()).toMatchObject({ leaderId: 0, waitingFor: [3] });
        expect(node.membership()[2]?.connectionError).toContain("cluster ID mismatch");
      }
      await cluster.start(1, 2);
      for (const id of [1, 2, 3]) await cluster.expectAllWrites(id);
    },
  );

  it("rejects a session of another restore of the same backup", async () => {
    const { world, run, take, restore, get } = await start();
    const backup = await take();
    const openSession = async (name: string) => {
      const node = await restore(`${name}1`, 1, backup, getMembers([1], name));
      return { node, session: await run(node.openSession()) };
    };
    const [first, second] = [await openSession("a"), await openSession("b")];
    await run(keyValueClient(second.session).put("key", bytes("second")));
    const { transport, clock, scheduler, random } = world.process("client", adminIdentity);
    const client = createClient(
      { addresses: ["b1:7000"] },
      { transport, clock, scheduler, random },
    );
    const command = { sequence: 1, lowestPendingSequence: 1, position: 1, command: bytes("other") };
    const data = encodeSessionCommand({ session: first.session.id, ...command });
    await expect(run(client.call(proposeMethod, data))).rejects.toMatchObject({
      code: "OCTOPII_CORE_SESSION_EXPIRED",
    });
    expect(await get(second.node, "key")).toBe("second");
  });

  it("rejects a truncated, corrupt or foreign file before it writes any data", async () => {
    const { cluster, run, leader, take, createHost } = await start();
    await run(leader.snapshot());
    const backup = await take();
    const snapshots = [...cluster.image(leader.id)].filter(([path]) =>
      path.includes("/snapshots/"),
    );
    const files = [concatBytes([backup, bytes("x")]), ...snapshots.map(([, file]) => file)];
    // The removal of the first snapshot is not durable yet.
    expect(files).toHaveLength(3);
    for (let at = 0; at < backup.length; at += 7)
      files.push(
        backup.slice(0, at),
        backup.map((byte, i) => (i === at ? byte ^ 1 : byte)),
      );
    const options = { id: 1, cluster: "test", directory: "/data", members: getMembers([1], "r") };
    cluster.crash(1, 2, 3);
    for (const [i, file] of files.entries()) {
      const host = createHost(`h${i}`, 1, file);
      await expect(run(verifyBackup("/in.backup", host))).rejects.toMatchObject(invalid);
      await expect(run(restoreBackup("/in.backup", options, host))).rejects.toMatchObject(invalid);
      expect(await run(host.fileSystem.readDirectory("/data"))).toEqual(["node.json"]);
    }
  });

  it("refuses a directory that is not empty, and a joining node", async () => {
    const { run, take, createHost } = await start();
    const host = createHost("r1", 1, await take());
    const options = { id: 1, cluster: "test", directory: "/", members: getMembers([1], "r") };
    const restore = (changes: object) =>
      run(restoreBackup("/in.backup", { ...options, ...changes }, host));
    await expect(
      restore({ directory: "/data", members: getMembers([1, 2], "r"), join: true }),
    ).rejects.toThrow("joins an existing");
    expect(await run(host.fileSystem.readDirectory("/"))).toEqual(["in.backup"]);
    await expect(restore({})).rejects.toThrow("it is not empty");
    expect(await run(host.fileSystem.readDirectory("/"))).toEqual(["in.backup", "node.json"]);
  });

  it.each(["/data/node.json", "/data/snapshots/"])(
    "does not bootstrap an empty cluster without %s",
    async (lost) => {
      const { world, run, take, createHost } = await start();
      const host = createHost("r1", 1, await take());
      const members = getMembers([1], "r");
      await run(
        restoreBackup("/in.backup", { id: 1, cluster: "test", directory: "/data", members }, host),
      );
      host.crash();
      host.disk.restore(
        new Map([...host.disk.durableImage()].filter(([path]) => !path.startsWith(lost))),
      );
      const node = createTestNode(host.restart(), 1, keyValueStore(), [], { members });
      await run(node.start());
      await world.runFor(2_000);
      expect(node.status()).toMatchObject({ leaderId: 0, isRecovering: true });
    },
  );
});
