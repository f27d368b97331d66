import { createRpc } from "@octopii/rpc";
import { startCluster } from "@octopii/test-helpers/simulated-cluster";
import { describe, expect, it } from "vitest";
import { keyValueStore } from "../../src/index.ts";
import { leaderMethod, maxLeaderPollMs } from "../../src/protocol/methods.ts";

/** Connects to a follower, and polls it for a term that never comes. */
async function setUp(isAuthorized = true) {
  const cluster = await startCluster(keyValueStore, {
    dependencies: () => ({
      authorize: (peer) => peer.nodeId !== null || isAuthorized,
    }),
  });
  const { world } = cluster;
  const node = cluster.follower();
  const { transport, clock, scheduler } = world.process("client");
  const connection = await world.runUntilSettled(transport.connect(`n${node.id}:7000`));
  const client = createRpc({ clock, scheduler }).client(connection);
  const results: unknown[] = [];
  const record = (result: unknown): void => void results.push(result);
  const poll = (): Promise<void> =>
    client.call(leaderMethod, 2 ** 30, { timeoutMs: 60_000 }).then(record, record);
  return { world, node, results, poll };
}

describe("long polls for the leader", () => {
  it("are bounded in number and duration", async () => {
    const { world, results, poll } = await setUp();
    for (let count = 0; count < 4_100; count++) void poll();
    await world.runFor(200);
    expect(results).toHaveLength(4);
    await world.runFor(maxLeaderPollMs);
    expect(results).toHaveLength(4_100);
  });

  it("do not delay close()", async () => {
    const { world, node, results, poll } = await setUp();
    void poll();
    await world.runFor(10);
    const startedAt = world.now();
    await world.runUntilSettled(node.close());
    expect(world.now() - startedAt).toBeLessThan(50);
    expect(results).toMatchObject([{ id: node.id, leaderId: 0 }]);
  });

  it("need the permission to read the status", async () => {
    const { world, results, poll } = await setUp(false);
    await world.runUntilSettled(poll());
    expect(results).toMatchObject([{ status: "PERMISSION_DENIED" }]);
  });
});
