import { keyValueClient } from "@octopii/core";
import { describe, expect, it } from "vitest";
import { MemoryDestination } from "../../../../tools/suite/memory-destination.js";
import { listForJoin } from "../../../../tools/suite/simulated-cluster.js";
import { type BackupHead, encodeHead } from "../src/backup-head.js";
import { readHead } from "../src/backup-objects.js";
import { createOther } from "./support/create-other.js";
import { start } from "./support/start-cluster.js";

const failed = (message: string) => ({
  code: "OCTOPII_CORE_BACKUP_FAILED",
  message: expect.stringContaining(message),
});

describe("restoreIfEmpty", () => {
  const startSingle = () => start({ restoreIfEmpty: true }, { size: 1 });

  it("brings a node back on a new disk, each time from the current history", async () => {
    const cluster = await startSingle();
    for (const _ of [1, 2]) {
      await cluster.write(2);
      cluster.wipe(1);
      const wipedAt = cluster.world.now();
      await cluster.start(1);
      expect(cluster.world.now() - wipedAt).toBeGreaterThanOrEqual(30_000);
      await cluster.expectAllWrites(1);
    }
    await cluster.write(1);
    expect(await cluster.list()).toHaveLength(3);
    expect(cluster.image(1).has("/data/restoring.backup")).toBe(false);
  });

  it("restores a history that only the head names", async () => {
    const cluster = await startSingle();
    await cluster.write(2);
    cluster.wipe(1);
    const { destination } = cluster;
    for (const name of destination.find("histories/")) destination.objects.delete(name);
    await cluster.start(1);
    await cluster.expectAllWrites(1);
  });

  it.each(["/data/snapshots/", "/data/node.json"])(
    "starts over after a crash at %s",
    async (path) => {
      const cluster = await startSingle();
      await cluster.write(2);
      cluster.wipe(1);
      const node = cluster.create(1);
      const { fileSystem } = cluster.getProcess(1);
      const open = fileSystem.open.bind(fileSystem);
      let isReached = false;
      fileSystem.open = (name, options) => {
        isReached ||= name.startsWith(path) && options.mode === "create";
        return isReached ? new Promise(() => undefined) : open(name, options);
      };
      void node.start();
      await cluster.world.runUntil(() => isReached);
      await cluster.powerCycle([1]);
      await cluster.expectAllWrites(1);
    },
  );

  it("takes a released lease at once, and the old node does not start again", async () => {
    const cluster = await startSingle();
    await cluster.run(keyValueClient(cluster.leader()).put("last", Buffer.from("write")));
    await cluster.run(cluster.node(1).close());
    const [other, closedAt] = [createOther(cluster), cluster.world.now()];
    await cluster.run(other.start());
    expect(cluster.world.now() - closedAt).toBeLessThan(1_000);
    expect(await cluster.run(keyValueClient(other).get("last"))).toHaveLength(5);
    await cluster.world.runFor(5_000);
    cluster.crash(1);
    let requests = 0;
    cluster.destination.before = () =>
      ++requests < 3 ? Promise.reject(new Error("503 Slow Down")) : cluster.sleep(500);
    await expect(cluster.start(1)).rejects.toThrow("Node 1 has lost its lease");
  });

  it("stops an owner that was cut off, also during a download that outlasts the lease", async () => {
    const cluster = await startSingle();
    const { destination, world } = cluster;
    const direct = new MemoryDestination();
    Object.assign(direct, { objects: destination.objects });
    direct.before = (operation) => (operation === "get" ? cluster.sleep(45_000) : undefined);
    destination.before = () => Promise.reject(new Error("unreachable"));
    const other = createOther(cluster, { backup: { destination: direct, restoreIfEmpty: true } });
    const started = other.start();
    await world.runFor(32_000);
    const claimed = await readHead(direct);
    destination.before = () => undefined;
    await world.runFor(20_000);
    expect(cluster.node(1).status().role).toBe("stopped");
    expect((await readHead(direct))?.head.writes).toBe((claimed?.head.writes ?? 0) + 2);
    await world.runFor(100_000);
    await started;
  });

  it.each([
    ["fails", () => Promise.reject(new Error("503 Slow Down"))],
    ["hangs", () => new Promise<void>(() => undefined)],
  ])("delays a restart by at most 3 s while the destination %s", async (_, fault) => {
    const cluster = await startSingle();
    cluster.crash(1);
    cluster.destination.before = fault;
    const crashedAt = cluster.world.now();
    await cluster.start(1);
    expect(cluster.world.now() - crashedAt).toBeLessThan(3_100);
    expect(cluster.logs.join()).toContain("starting anyway");
    await cluster.write(1);
  });

  it("fails at the first renewal of an idle owner, which keeps its backup", async () => {
    const cluster = await startSingle();
    const startedAt = cluster.world.now();
    await expect(cluster.run(createOther(cluster).start())).rejects.toMatchObject(
      failed("another node is running"),
    );
    expect(cluster.world.now() - startedAt).toBeLessThan(12_000);
    await cluster.write(1);
    expect((await cluster.replay()).rows).toEqual(cluster.acknowledged);
  });

  it("lets only one of two new nodes take over", async () => {
    const cluster = await startSingle();
    await cluster.write(1);
    cluster.wipe(1);
    const starts = [cluster.create(1), createOther(cluster)].map((node) => node.start());
    const results = await cluster.run(Promise.allSettled(starts));
    expect(results.filter(({ status }) => status === "rejected")).toMatchObject([
      { reason: failed("another node") },
    ]);
  });

  it.each([
    ["while that one downloads", 45_000],
    ["after that one has started", 90_000],
  ])("stops a restored node that stalls until another has its lease, %s", async (_, stallMs) => {
    const cluster = await startSingle();
    const { world, destination } = cluster;
    cluster.wipe(1);
    const direct = Object.assign(new MemoryDestination(), { objects: destination.objects });
    direct.before = (operation) => (operation === "get" ? cluster.sleep(20_000) : undefined);
    // Node 1 has its data, but cannot reach the destination once it leads.
    destination.before = (operation) =>
      operation === "getHead" && cluster.image(1).has("/data/node.json")
        ? Promise.reject(new Error("unreachable"))
        : undefined;
    await cluster.start(1);
    const other = createOther(cluster, { backup: { destination: direct, restoreIfEmpty: true } });
    const started = other.start();
    await world.runFor(stallMs);
    destination.before = () => undefined;
    await world.runFor(100_000);
    expect(cluster.node(1).status().role).toBe("stopped");
    await started;
    expect(other.status()).toMatchObject({ role: "leader", alarms: [] });
    cluster.crash(1);
    await expect(cluster.start(1)).rejects.toThrow("Node 1 has lost its lease");
  });

  it("takes over a lease that has no data yet", async () => {
    const cluster = await startSingle();
    const { objects } = cluster.destination;
    const { head } = (await readHead(cluster.destination)) as { head: BackupHead };
    cluster.wipe(1);
    objects.clear();
    objects.set("head", encodeHead({ ...head, last: 0, position: null, snapshot: null }));
    await cluster.start(1);
    await cluster.write(1);
    expect(cluster.getAlarms()).toEqual([]);
    expect((await cluster.replay()).rows.size).toBe(1);
  });

  it("gives the lease back if it cannot restore", async () => {
    const cluster = await startSingle();
    await cluster.run(cluster.node(1).close());
    cluster.destination.before = (operation) =>
      operation === "get" ? Promise.reject(new Error("403 Forbidden")) : undefined;
    await expect(cluster.run(createOther(cluster).start())).rejects.toThrow("403 Forbidden");
    cluster.crash(1);
    await cluster.start(1);
    await cluster.write(1);
    expect(cluster.getAlarms()).toEqual([]);
  });

  it.each([1, 3])("takes nothing from %i nodes that have not opted in", async (size) => {
    const cluster = await start({}, { size });
    for (let id = 1; id <= size; id++) cluster.crash(id);
    const head = await readHead(cluster.destination);
    const backup = { destination: cluster.destination, restoreIfEmpty: true };
    const other = createOther(cluster, { backup, listenAddress: "other:0" });
    await expect(cluster.run(other.start())).rejects.toThrow("octopii restore");
    expect(await readHead(cluster.destination)).toEqual(head);
  });

  it("offers no lease once the node has another member", async () => {
    const cluster = await startSingle();
    const refused = cluster.run(cluster.leader().addLearner(2, "n2:7000"));
    await expect(refused).rejects.toThrow("configured as the only member");
    const backup = { destination: cluster.destination };
    await cluster.startNode(1, { options: { backup, members: listForJoin(2) } });
    await cluster.elect();
    await cluster.run(cluster.leader().addLearner(2, "n2:7000"));
    await cluster.write(1);
    expect((await readHead(cluster.destination))?.head.lease).toBeNull();
  });

  it("can be closed while the destination hangs", async () => {
    const cluster = await startSingle();
    cluster.wipe(1);
    cluster.destination.before = () => new Promise(() => undefined);
    const node = cluster.create(1);
    const started = node.start().catch((error: unknown) => error);
    await cluster.world.runFor(1_000);
    await cluster.run(node.close());
    expect(await started).toMatchObject({ code: "OCTOPII_CLOSED" });
  });

  it("refuses a destination that cannot be read, or a directory that is missing", async () => {
    const cluster = await startSingle();
    cluster.wipe(1);
    cluster.destination.before = () => Promise.reject(new Error("403 Forbidden"));
    await expect(cluster.start(1)).rejects.toMatchObject(failed("403 Forbidden"));
    const options = { backup: { destination: "/mnt", restoreIfEmpty: true } };
    await expect(cluster.startNode(1, { options })).rejects.toMatchObject(failed("ENOENT"));
  });
});
