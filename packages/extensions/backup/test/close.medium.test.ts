import { noopLogger } from "@octopii/common";
import { keyValueClient } from "@octopii/core";
import { describe, expect, it, vi } from "vitest";
import { start } from "./support/start-cluster.ts";

const report = "Closing with writes that are not in the backup";

async function writeLast({ run, leader }: Awaited<ReturnType<typeof start>>): Promise<void> {
  await run(keyValueClient(leader()).put("last", Buffer.from("write")));
}

describe("close()", () => {
  it.each([1, 3])("waits for a slow destination when all of %i nodes close", async (size) => {
    const cluster = await start({}, { size });
    await cluster.write();
    cluster.destination.before = () => cluster.sleep(2_000);
    await writeLast(cluster);
    const { id } = cluster.leader();
    await cluster.run(Promise.all(cluster.nodes.map((node) => node.close())));
    expect(cluster.logs).not.toContain(`${id} error ${report}`);
    cluster.destination.before = () => undefined;
    expect((await cluster.replay()).rows.get("last")).toBe("write");
  });

  it.each([
    ["first", 0],
    ["second", 1],
    ["last", 2],
  ])("uploads everything when the nodes close in turn, and the leader is %s", async (_, place) => {
    const cluster = await start();
    await cluster.write();
    cluster.destination.before = () => cluster.sleep(30);
    await writeLast(cluster);
    const followers = cluster.nodes.filter(({ isLeader }) => !isLeader);
    for (const node of followers.toSpliced(place, 0, cluster.leader())) {
      await cluster.run(node.close());
      await cluster.world.runFor(10);
    }
    cluster.destination.before = () => undefined;
    expect((await cluster.replay()).rows.get("last")).toBe("write");
    expect(cluster.logs.join()).not.toContain(report);
  });

  it("uploads a write that only an empty entry follows, without a quorum", async () => {
    const cluster = await start({ maxLagMs: 60_000 });
    const { world } = cluster;
    const leader = cluster.leader();
    await writeLast(cluster);
    // The leader appends an empty entry for a member that has lost its disk.
    const { id } = cluster.follower();
    const { appliedIndex } = leader.status();
    cluster.wipe(id);
    await cluster.start(id);
    await world.runUntil(() => leader.status().appliedIndex > appliedIndex);
    for (const other of [1, 2, 3]) if (other !== leader.id) cluster.crash(other);
    const onClosed = vi.fn();
    void leader.close().then(onClosed);
    await world.runFor(4_000);
    expect(onClosed).toHaveBeenCalled();
    expect(cluster.logs.join()).not.toContain(report);
    const { rows, problems } = await cluster.replay();
    expect([rows.get("last"), problems]).toEqual(["write", []]);
  });

  it.each(["leader", "follower"] as const)(
    "does not delay the restart of one %s for a hung destination",
    async (role) => {
      const cluster = await start();
      await cluster.write();
      cluster.destination.before = () => new Promise<void>(() => undefined);
      await writeLast(cluster);
      const onClosed = vi.fn();
      void cluster[role]().close().then(onClosed);
      await cluster.world.runFor(500);
      expect(onClosed).toHaveBeenCalled();
    },
  );

  it.each([
    ["503 Slow Down", () => Promise.reject(new Error("503 Slow Down"))],
    ["closeTimeoutMs", () => new Promise<void>(() => undefined)],
  ])(
    "reports missing writes with the cause %s, and the next start uploads them",
    async (cause, fault) => {
      const cluster = await start({}, { size: 1 });
      const error = vi.fn();
      const node = await cluster.startNode(1, {
        dependencies: { logger: { ...noopLogger, error } },
      });
      await cluster.write();
      cluster.destination.before = fault;
      await writeLast(cluster);
      const { appliedIndex } = node.status();
      await cluster.run(node.close());
      const fields = {
        cause: expect.stringContaining(cause),
        backedUpIndex: appliedIndex - 1,
        appliedIndex,
      };
      expect(error.mock.calls).toMatchObject([[fields, report]]);
      cluster.destination.before = () => undefined;
      await cluster.start(1);
      await cluster.world.runFor(5_000);
      expect((await cluster.replay()).rows.get("last")).toBe("write");
    },
  );

  it("reports missing writes if the cluster may not upload", async () => {
    const cluster = await start({}, { size: 1 });
    cluster.destination.objects.clear();
    await cluster.write();
    await cluster.run(cluster.leader().close());
    expect(cluster.logs).toContain(`1 error ${report}`);
  });

  it("reports missing writes if the cluster has lost its leader", async () => {
    const cluster = await start();
    await cluster.write();
    await writeLast(cluster);
    await cluster.world.runFor(300);
    const last = cluster.follower();
    cluster.crash(...[1, 2, 3].filter((id) => id !== last.id));
    await cluster.world.runUntil(() => last.leader === null);
    await cluster.run(last.close());
    expect(cluster.logs).toContain(`${last.id} error ${report}`);
  });

  it("leaves the last writes to the next leader without a report", async () => {
    const cluster = await start();
    await writeLast(cluster);
    await cluster.run(cluster.leader().close());
    await cluster.world.runFor(5_000);
    expect(cluster.logs.join()).not.toContain(report);
    expect((await cluster.replay()).rows.get("last")).toBe("write");
  });
});
