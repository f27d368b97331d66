import { members, startCluster } from "@octopii/test-helpers/simulated-cluster";
import { createSimulation } from "@octopii/testing";
import { describe, expect, it } from "vitest";
import {
  createClient,
  keyValueClient,
  keyValueStore,
  type Node,
  Rejection,
  type StateMachine,
} from "../../src/index.ts";
import { bytes, createIdentity, createTestNode, text } from "../support/nodes.ts";

describe("a cluster of three nodes", () => {
  it("accepts writes and serves linearizable reads on every node", async () => {
    const { world, nodes, leader, follower } = await startCluster(keyValueStore);
    expect(await world.runUntilSettled(keyValueClient(leader()).put("a", bytes("1")))).toBe(false);
    expect(await world.runUntilSettled(keyValueClient(follower()).put("a", bytes("2")))).toBe(true);
    for (const node of nodes)
      expect(text(await world.runUntilSettled(keyValueClient(node).get("a")))).toBe("2");
    expect(
      leader()
        .status()
        .members.map(({ matchIndex }) => matchIndex),
    ).not.toContain(null);
    await world.runUntilSettled(Promise.all(nodes.map((node) => node.close())));
    expect(nodes.map((node) => node.status().role)).toEqual(["stopped", "stopped", "stopped"]);
  });

  it("survives a leader crash, and the old leader catches up after a restart", async () => {
    const { world, nodes, leader } = await startCluster(keyValueStore, { seed: 2 });
    await world.runUntilSettled(keyValueClient(leader()).put("before", bytes("1")));
    const dead = leader();
    const process = world.process(`n${dead.id}`);
    process.crash();
    const others = nodes.filter((node) => node !== dead);
    await world.runUntil(() => others.some((node) => node.status().role === "leader"));
    const survivor = keyValueClient(others[0] as Node);
    await world.runUntilSettled(survivor.put("after", bytes("2")));
    const store = keyValueStore();
    const returned = createTestNode(process.restart(), dead.id, store);
    await world.runUntilSettled(returned.start());
    expect(text(await world.runUntilSettled(keyValueClient(returned).get("after")))).toBe("2");
    expect(store.entries().map(([key]) => key)).toEqual(["after", "before"]);
  });

  it("settles every call in time when the leader shuts down cleanly", async () => {
    for (let seed = 20; seed < 26; seed++) {
      const { world, nodes, leader } = await startCluster(keyValueStore, { seed });
      const leaving = leader();
      const calls: Promise<unknown>[] = [];
      let settled = 0;
      const put = (node: Node, i: number): void => {
        const call = keyValueClient(node).put(`k${i}`, bytes("v"), { timeoutMs: 3_000 });
        calls.push(call.catch(() => undefined).finally(() => settled++));
      };
      put(leaving, -1);
      const closed = leaving.close();
      for (let i = 0; i < 40; i++) {
        for (const node of nodes) if (node !== leaving) put(node, i);
        await world.runFor(20);
      }
      await world.runUntilSettled(closed);
      await world.runUntil(() => settled === calls.length, { withinMs: 4_000 });
    }
  });

  it("retries a client's query when its member crashes", async () => {
    const { world } = await startCluster(keyValueStore, { seed: 32 });
    const { transport, clock, scheduler, random } = world.process("client");
    const client = createClient(
      { addresses: members.map(({ address }) => address), connectTimeoutMs: 300 },
      { transport, clock, scheduler, random },
    );
    const kv = keyValueClient(client);
    await world.runUntilSettled(kv.put("k", bytes("v")));
    for (const { id } of members.slice(0, 1)) world.process(`n${id}`).crash();
    const reads = Promise.all(Array.from({ length: 6 }, () => kv.get("k")));
    expect((await world.runUntilSettled(reads)).map(text)).toEqual(["v", "v", "v", "v", "v", "v"]);
  });

  it("rejects an oversized command on every node", async () => {
    const { world, nodes } = await startCluster(keyValueStore, { seed: 30 });
    for (const node of nodes) {
      const rejected = node
        .propose(new Uint8Array(17 * 1024 * 1024))
        .catch((error: unknown) => error);
      expect(await world.runUntilSettled(rejected)).toMatchObject({
        code: "OCTOPII_TOO_LARGE",
        outcome: "failed",
      });
    }
  });

  it("closes all files after a disk failure", async () => {
    const { world, follower, leader } = await startCluster(keyValueStore, { seed: 31 });
    const node = follower();
    const { disk } = world.process(`n${node.id}`);
    disk.failNext("write", { code: "EIO", times: Number.POSITIVE_INFINITY });
    await world.runUntilSettled(keyValueClient(leader()).put("k", bytes("v")));
    await world.runUntil(() => node.status().role === "stopped");
    await world.runUntilSettled(node.close().catch(() => undefined));
    disk.faults.hook = null;
    expect(disk.openFiles).toBe(0);
  });

  it("serves a client through any available member", async () => {
    const { world, nodes, leader } = await startCluster(keyValueStore, { seed: 3 });
    const process = world.process("client");
    const { transport, clock, scheduler, random } = process;
    const client = createClient(
      { addresses: members.map(({ address }) => address) },
      { transport, clock, scheduler, random },
    );
    const kv = keyValueClient(client);
    await world.runUntilSettled(kv.put("k", bytes("v")));
    world.process(`n${leader().id}`).crash();
    expect(text(await world.runUntilSettled(kv.get("k")))).toBe("v");
    const alive = nodes.find((node) => world.process(`n${node.id}`).state !== "dead");
    const address = `n${String(alive?.id)}:7000`;
    expect(await world.runUntilSettled(client.status(address))).toMatchObject({
      id: alive?.id,
      cluster: "test",
      address,
    });
    await world.runUntilSettled(client.close());
    await expect(client.status(address)).rejects.toMatchObject({
      code: "OCTOPII_CLOSED",
    });
  });

  it("forwards a burst of proposals that exceeds the maximum frame size", async () => {
    const overrides = { maxEntryBytes: 64 * 1024, tuning: { maxAppendBytes: 64 * 1024 } };
    const { world, follower } = await startCluster(keyValueStore, { seed: 7, options: overrides });
    const store = keyValueClient(follower());
    const calls = Array.from({ length: 300 }, (_, i) => store.put(`k${i}`, new Uint8Array(1024)));
    expect(await world.runUntilSettled(Promise.all(calls))).toHaveLength(300);
    expect(await world.runUntilSettled(store.keys())).toHaveLength(300);
  });

  // Invariant: a rejected command is a result.
  it("returns a Rejection to the caller on the leader and a follower, and continues", async () => {
    const createStrictMachine = (): StateMachine => ({
      apply: (command) => {
        if (command.length === 0) throw new Rejection("Empty commands are not allowed.");
        return command;
      },
      query: (request) => request,
    });
    const { world, leader, follower } = await startCluster(createStrictMachine, { seed: 4 });
    for (const node of [leader(), follower()]) {
      const rejected = node.propose(new Uint8Array()).catch((error: unknown) => error);
      expect(await world.runUntilSettled(rejected)).toMatchObject({
        code: "OCTOPII_CORE_REJECTED",
        message: "Empty commands are not allowed.",
      });
      expect(text(await world.runUntilSettled(node.propose(bytes("fine"))))).toBe("fine");
    }
  });

  it("reports an unknown outcome on losing the quorum, then a failed one", async () => {
    const { world, leader } = await startCluster(keyValueStore, { seed: 6 });
    const node = leader();
    await world.runUntilSettled(keyValueClient(node).put("k", bytes("v")));
    for (const { id } of members) if (id !== node.id) world.process(`n${id}`).crash();
    const timedOut = node.propose(bytes("x"), { timeoutMs: 300 }).catch((error: unknown) => error);
    expect(await world.runUntilSettled(timedOut)).toMatchObject({
      code: "OCTOPII_TIMEOUT",
      outcome: "unknown",
    });
    await world.runUntil(() => node.status().leaderId === 0);
    const rejected = node.propose(bytes("y"), { timeoutMs: 300 }).catch((error: unknown) => error);
    expect(await world.runUntilSettled(rejected)).toMatchObject({
      code: "OCTOPII_UNAVAILABLE",
      outcome: "failed",
    });
  });
});

describe("node startup", () => {
  it("rejects the directory of another node or cluster without modifying it", async () => {
    const { world, nodes } = await startCluster(keyValueStore, { seed: 7 });
    await world.runUntilSettled(Promise.all(nodes.map((node) => node.close())));
    const first = world.process("n1");
    const before = first.disk.durableImage();
    const start1 = async (id: number, cluster: string): Promise<unknown> => {
      const process = world.process("n1");
      process.kill();
      const node = createTestNode(process.restart(), id, keyValueStore(), [], { cluster });
      return world.runUntilSettled(node.start().catch((error: unknown) => error));
    };
    expect(await start1(2, "test")).toMatchObject({
      code: "OCTOPII_RAFT_SERVER_DATA_DIRECTORY_MISMATCH",
      message: expect.stringContaining("belongs to node 1 of cluster test, not to node 2"),
    });
    expect(await start1(1, "other")).toMatchObject({
      code: "OCTOPII_RAFT_SERVER_DATA_DIRECTORY_MISMATCH",
    });
    expect(world.process("n1").disk.durableImage()).toEqual(before);
  });

  it("listens on listenAddress instead of the advertised address", async () => {
    const world = createSimulation({ seed: 10 });
    const process = world.process("n1", createIdentity(1));
    // As with port forwarding, another program is bound to the advertised address on this host.
    await world.runUntilSettled(
      process.createTransport().listen({ address: "n1:7000", onConnection: () => undefined }),
    );
    const own = { members: [{ id: 1, address: "n1:7000" }], listenAddress: "n1:7001" };
    const node = createTestNode(process, 1, keyValueStore(), [], own);
    await world.runUntilSettled(node.start());
    const { transport, clock, scheduler, random } = world.process("client");
    const client = createClient(
      { addresses: ["n1:7001"] },
      { transport, clock, scheduler, random },
    );
    expect(await world.runUntilSettled(client.status("n1:7001"))).toMatchObject({
      id: 1,
      members: [{ address: "n1:7000" }],
    });
    await world.runUntilSettled(Promise.all([client.close(), node.close()]));
  });

  it("fails with ADDRESS_IN_USE before writing any file", async () => {
    const world = createSimulation({ seed: 8 });
    const process = world.process("n1", createIdentity(1));
    await world.runUntilSettled(
      process.createTransport().listen({ address: "n1:7000", onConnection: () => undefined }),
    );
    const node = createTestNode(process, 1, keyValueStore());
    await expect(world.runUntilSettled(node.start())).rejects.toMatchObject({
      code: "OCTOPII_CORE_ADDRESS_IN_USE",
      message: expect.stringContaining("n1:7000"),
    });
    expect(process.disk.durableImage().size).toBe(0);
  });

  it("quarantines a corrupt log without modifying it", async () => {
    const { world, nodes, leader } = await startCluster(keyValueStore, { seed: 9 });
    for (let i = 0; i < 5; i++)
      await world.runUntilSettled(keyValueClient(leader()).put(`k${i}`, bytes("value")));
    await world.runUntilSettled(Promise.all(nodes.map((node) => node.close())));
    const process = world.process("n1");
    process.kill();
    const path =
      [...process.disk.durableImage().keys()].find((name) => name.endsWith(".wal")) ?? "";
    process.disk.flipByte(path, 200, 0x10);
    const before = process.disk.durableImage();
    const node = createTestNode(process.restart(), 1, keyValueStore());
    await world.runUntilSettled(node.start());
    const kept = process.disk.durableImage().get(path.replace("/data/", "/data/quarantine/1/"));
    expect(kept).toEqual(before.get(path));
  });
});
