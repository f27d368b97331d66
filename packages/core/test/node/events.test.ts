import { on, once } from "node:events";
import { noopLogger } from "@octopii/common";
import { startCluster } from "@octopii/test-helpers/simulated-cluster";
import { createSimulation } from "@octopii/testing";
import { describe, expect, it } from "vitest";
import { keyValueClient, keyValueStore, type Node } from "../../src/index.ts";
import { NodeEventEmitter } from "../../src/monitoring/node-event-emitter.ts";
import { bytes, createJoiningNode, createTestNode } from "../support/nodes.ts";

describe("node events", () => {
  it("reports leader, role and membership changes", async () => {
    const cluster = await startCluster(keyValueStore, { seed: 100 });
    const { world, leader, follower } = cluster;
    const [old, next] = [leader(), follower()];
    const observed: unknown[] = [];
    // A node does not campaign until it has applied the bootstrap entry.
    await world.runUntilSettled(keyValueClient(next).put("k", bytes("v")));
    next.events.on("leader:changed", ({ leaderId }) => observed.push(leaderId));
    next.events.on("role:changed", ({ role }) => observed.push(role));
    await world.runUntilSettled(old.transferLeadership(next.id));
    await world.runFor(1);
    expect(observed).toEqual(["candidate", null, "leader", next.id]);
    const changed = once(next.events, "membership:changed");
    await world.runUntilSettled(createJoiningNode(cluster, 4).node.start());
    await world.runUntilSettled(next.addLearner(4, "n4:7000"));
    expect(await world.runUntilSettled(changed)).toEqual([{ voters: [1, 2, 3], learners: [4] }]);
  });

  it("reports a leader that has won a further term", async () => {
    const world = createSimulation({ seed: 1 });
    const events = new NodeEventEmitter(world.scheduler(), noopLogger);
    const terms: number[] = [];
    events.emitter.on("leader:changed", ({ term }) => terms.push(term));
    for (const term of [1, 2]) {
      events.observe({ type: "role", role: "follower", term, leaderId: 2 });
      events.observe({ type: "leader", term, leaderId: 2 });
    }
    await world.runFor(1);
    expect(terms).toEqual([1, 2]);
  });

  it("reports taken and restored snapshots, also through events.on()", async () => {
    const { world, leader, nodes } = await startCluster(keyValueStore, {
      seed: 101,
      options: { snapshotThreshold: 10, trailingEntries: 2 },
    });
    const away = nodes.find((node) => !node.isLeader) as Node;
    const process = world.process(`n${away.id}`);
    process.crash();
    const aborted = new AbortController();
    const taken: number[] = [];
    const iterated = (async () => {
      for await (const [{ index }] of on(leader().events, "snapshot:taken", {
        signal: aborted.signal,
      }))
        taken.push(index);
    })().catch((error: unknown) => error);
    for (let i = 0; i < 30; i++)
      await world.runUntilSettled(keyValueClient(leader()).put(`k${i}`, bytes("v")));
    const back = createTestNode(process.restart(), away.id, keyValueStore());
    const restored = once(back.events, "snapshot:restored");
    await world.runUntilSettled(back.start());
    const [{ index }] = await world.runUntilSettled(restored);
    expect(taken).toContain(index);
    aborted.abort();
    expect(await iterated).toMatchObject({ name: "AbortError" });
  });

  it("reports a failed snapshot", async () => {
    const fault = new Error("a bug of the state machine");
    let isBroken = false;
    const snapshot = (): Uint8Array[] => {
      if (isBroken) throw fault;
      return [];
    };
    const restore = (): Promise<void> => Promise.resolve();
    const { world, leader } = await startCluster(
      () => ({
        apply: () => bytes(""),
        query: () => bytes(""),
        snapshot,
        restore,
        reset: () => undefined,
      }),
      { seed: 103 },
    );
    await world.runUntilSettled(leader().propose(bytes("a")));
    isBroken = true;
    const failed = once(leader().events, "snapshot:failed");
    leader()
      .snapshot()
      .catch(() => undefined);
    expect(await world.runUntilSettled(failed)).toMatchObject([{ error: { cause: fault } }]);
  });

  it.each([
    ["ENOSPC", "write"],
    ["EMFILE", "open"],
  ] as const)(
    "reports %s in the message and cause of a failed snapshot",
    async (code, operation) => {
      const { world, leader } = await startCluster(keyValueStore, { seed: 104 });
      const node = leader();
      await world.runUntilSettled(keyValueClient(node).put("k", bytes("v")));
      await world.runFor(1_000);
      world.process(`n${node.id}`).disk.failNext(operation, { code });
      const failed = once(node.events, "snapshot:failed");
      const error = await world.runUntilSettled(node.snapshot().catch((thrown: unknown) => thrown));
      const expected = { message: expect.stringContaining(code) as unknown, cause: { code } };
      expect(error).toMatchObject({ code: "OCTOPII_CORE_SNAPSHOT_FAILED", ...expected });
      expect(await world.runUntilSettled(failed)).toMatchObject([{ error: expected }]);
    },
  );

  it("lets a listener call the node, and survives a listener that throws", async () => {
    const { world, leader } = await startCluster(keyValueStore, { seed: 102 });
    const node = leader();
    const written = new Promise((resolve) => {
      node.events.on("snapshot:taken", () => resolve(keyValueClient(node).put("k", bytes("v"))));
    });
    node.events.prependListener("role:changed", () => {
      throw new Error("a bug of the listener");
    });
    await world.runUntilSettled(keyValueClient(node).put("a", bytes("1")));
    await world.runUntilSettled(node.snapshot());
    expect(await world.runUntilSettled(written)).toBe(false);
    node.campaign();
    await world.runUntilSettled(node.transferLeadership(node.id === 1 ? 2 : 1));
    await world.runUntilSettled(keyValueClient(node).put("a", bytes("2")));
  });

  it("reports the error that stopped the node", async () => {
    const { world, leader, follower } = await startCluster(keyValueStore, { seed: 103 });
    const node = follower();
    const stopped = once(node.events, "node:stopped");
    world
      .process(`n${node.id}`)
      .disk.failNext("write", { code: "EIO", times: Number.POSITIVE_INFINITY });
    await world.runUntilSettled(keyValueClient(leader()).put("k", bytes("v")));
    const [{ error }] = await world.runUntilSettled(stopped);
    expect(String(error)).toContain("EIO");
    expect(node.status().role).toBe("stopped");
  });
});
