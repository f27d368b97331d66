import { createHash, randomBytes } from "node:crypto";
import { startCluster } from "@octopii/test-helpers/simulated-cluster";
import { describe, expect, it } from "vitest";
import { keyValueStore, type Node } from "../../src/index.ts";
import { getOutcome } from "../support/promises.ts";

const hash = (bytes: Uint8Array) => createHash("sha256").update(bytes).digest("hex");
const content = randomBytes(1_000_000);
const checksum = hash(content);
const damaged = Buffer.concat([Buffer.from("damage"), content.subarray(6)]);
const stale = Buffer.from("an older version");

type Options = Parameters<Node["shippingLane"]["fetchFile"]>[3];

describe.each([false, true])("fetchFile() with a list, and a second TCP link %s", (hasTcp) => {
  /** Starts four nodes with these files, by ID. Node 1 fetches, which takes two seconds. */
  async function start(files: Record<number, Uint8Array>) {
    const requested: number[] = [];
    const cluster = await startCluster(keyValueStore, {
      size: 4,
      simulation: { transport: { hasTcp, idleTimeoutMs: 1_000 } },
      dependencies: (id) => ({
        onRequest(request) {
          requested.push(id);
          if (request.name === "private") return request.reject(`Not from ${id}.`);
          return request.sendFile("/file", { maxBytesPerSecond: 500_000 });
        },
      }),
    });
    const { world, run, getProcess } = cluster;
    for (const [id, bytes] of Object.entries(files)) {
      const { fileSystem } = getProcess(Number(id));
      const file = await run(fileSystem.open("/file", { mode: "create" }));
      await run(file.write([bytes], 0).then(() => file.sync()));
      await run(file.close().then(() => fileSystem.syncDirectory("/")));
    }
    await world.runFor(500);
    const { shippingLane } = cluster.node(1);
    return {
      ...cluster,
      requested,
      fetch: (members = [1, 2, 3, 4], options: Options = {}, name = "file") =>
        shippingLane.fetchFile(members, name, "/file", { checksum, ...options }),
      fail: (call: Promise<unknown>) => run(getOutcome(call)),
      hashCopy: () => hash(cluster.image(1).get("/file") ?? new Uint8Array()),
      async stop(...ids: number[]) {
        cluster.crash(...ids);
        await world.runFor(1_500);
      },
    };
  }

  it("skips itself, duplicates and non-members, and stops at the first holder", async () => {
    const { run, fetch, requested, hashCopy } = await start({ 3: content, 4: content });
    expect(await run(fetch([1, 9, 2, 2, 3, 4]))).toMatchObject({ peer: { nodeId: 3 } });
    expect([requested, hashCopy()]).toEqual([[2, 3], checksum]);
  });

  it("requires a checksum and valid arguments", async () => {
    const { node, fetch, requested, fail } = await start({ 2: content });
    await expect(node(1).shippingLane.fetchFile([2], "file", "/file")).rejects.toThrow(
      "options.checksum is required",
    );
    await expect(fetch([2, 0])).rejects.toThrow("members must be an array");
    expect(await fail(fetch([2, 3], { checksum: "abc" }))).toBeInstanceOf(TypeError);
    expect(await fail(fetch([2, 3], { connectTimeoutMs: -1 }))).toBeInstanceOf(RangeError);
    expect(await fail(fetch([2, 3], {}, "../file"))).toMatchObject({
      code: "OCTOPII_LANE_NAME_INVALID",
    });
    expect(requested).toEqual([]);
  });

  it("passes over stale and damaged copies, also in concurrent calls", async () => {
    const { run, fetch, fail, hashCopy } = await start({ 2: stale, 3: damaged, 4: content });
    await run(Promise.all([fetch(), fetch()]));
    expect(hashCopy()).toBe(checksum);
    expect(await fail(fetch())).toMatchObject({ peer: { nodeId: 4 } });
  });

  it("tries connected members before it waits for one that is down", async () => {
    const { world, run, fetch, stop, requested } = await start({ 2: content, 4: content });
    await stop(2);
    const fetching = fetch();
    await world.runFor(200);
    expect(requested).toEqual([3, 4]);
    await run(fetching);
  });

  it("passes over a frozen member", async () => {
    const { run, fetch, getProcess } = await start({ 2: content, 3: content });
    getProcess(2).pause();
    expect(await run(fetch())).toMatchObject({ peer: { nodeId: 3 } });
  });

  it("waits for a late member, even after transfers that outlast connectTimeoutMs", async () => {
    const cluster = await start({ 2: damaged, 4: content });
    await cluster.stop(3, 4);
    const fetching = cluster.fetch(undefined, { connectTimeoutMs: 1_500 });
    await cluster.world.runFor(2_300);
    await cluster.startNode(4);
    expect(await cluster.run(fetching)).toMatchObject({ peer: { nodeId: 4 } });
  });

  it("waits one connectTimeoutMs in total, and lists each member's reason", async () => {
    const cluster = await start({});
    const { world, fetch, fail } = cluster;
    await cluster.stop(3, 4);
    const startedAt = world.now();
    const failing = fetch([2, 3, 4, 9], { connectTimeoutMs: 3_000 });
    await world.runFor(1_000);
    await cluster.startNode(3);
    const [missing, absent] = ["OCTOPII_LANE_SOURCE_FAILED", "OCTOPII_UNAVAILABLE"].map((code) => ({
      code,
    }));
    expect(await fail(failing)).toMatchObject({
      code: "OCTOPII_UNAVAILABLE",
      outcome: "failed",
      message: expect.stringMatching(
        /'file'. Node 2: .*ENOENT.* Node 3: .*ENOENT.* Node 4: .*not connected.* Node 9: /,
      ),
      details: { errors: { 2: missing, 3: missing, 4: absent, 9: absent } },
    });
    expect(Math.abs(world.now() - startedAt - 3_000)).toBeLessThan(200);
  });

  it.each([[[]], [[1]]])("fails at once with the list %j", async (members) => {
    const { world, fetch, fail } = await start({});
    const startedAt = world.now();
    expect(await fail(fetch(members))).toMatchObject({
      code: "OCTOPII_UNAVAILABLE",
      message: expect.stringContaining("no other member"),
    });
    expect(world.now() - startedAt).toBeLessThan(10);
  });

  it.each(["file", "private"])("causes no warning on members that lack '%s'", async (name) => {
    const { world, fetch, fail, logs, requested } = await start({});
    logs.length = 0;
    expect(await fail(fetch(undefined, {}, name))).toMatchObject({ code: "OCTOPII_UNAVAILABLE" });
    await world.runFor(100);
    expect([requested, logs]).toEqual([[2, 3, 4], []]);
  });

  it.each(["crashes", "closes"])("resumes from the next holder if one %s", async (how) => {
    const cluster = await start({ 2: content, 4: content });
    const { world, run, fetch, hashCopy } = cluster;
    const fetching = fetch(undefined, { connectTimeoutMs: 50_000 });
    await world.runFor(1_200);
    if (how === "crashes") cluster.crash(2);
    else await run(cluster.node(2).close());
    const { peer, resumedBytes } = await world.runUntilSettled(fetching, { withinMs: 6_000 });
    expect([peer.nodeId, hashCopy()]).toEqual([4, checksum]);
    expect(resumedBytes).toBeGreaterThan(200_000);
  });

  it("returns to the only holder once it has reconnected", async () => {
    const { world, run, fetch, powerCycle } = await start({ 2: content });
    const fetching = fetch();
    await world.runFor(1_200);
    await powerCycle([2], 1_500);
    expect((await run(fetching)).resumedBytes).toBeGreaterThan(200_000);
  });

  it.each([
    ["a transfer", [2, 3]],
    ["the last transfer", [2]],
    ["a wait", [9]],
  ])("ends if it is aborted or the node closes during %s", async (_, members) => {
    const { world, run, node, fetch, fail, requested } = await start({ 2: content, 3: content });
    const controller = new AbortController();
    const aborted = getOutcome(fetch(members, { signal: controller.signal }));
    await world.runFor(500);
    const reason = new Error("Stop");
    controller.abort(reason);
    expect(await run(aborted)).toBe(reason);
    const closed = getOutcome(fetch(members));
    await world.runFor(500);
    await run(node(1).close());
    expect(await fail(closed)).toMatchObject({ code: "OCTOPII_CLOSED" });
    expect(requested).not.toContain(3);
  });

  it("ends if this node's disk is full", async () => {
    const { run, node, fail, getProcess, requested } = await start({ 2: content, 3: content });
    const { fileSystem, disk } = getProcess(1);
    await run(fileSystem.makeDirectory("/full"));
    disk.failNext("write", { code: "ENOSPC", path: "/full" });
    const fetching = node(1).shippingLane.fetchFile([2, 3], "file", "/full/file", { checksum });
    expect(await fail(fetching)).toMatchObject({
      code: "OCTOPII_LANE_STORAGE_FAILED",
      cause: { code: "ENOSPC" },
    });
    expect(requested).toEqual([2]);
  });

  it("replaces other content at the path only with replace", async () => {
    const { run, fetch, fail, hashCopy } = await start({ 1: stale, 3: content });
    expect(await fail(fetch())).toMatchObject({ code: "OCTOPII_LANE_EXISTS" });
    await run(fetch(undefined, { replace: true }));
    expect(hashCopy()).toBe(checksum);
  });
});
