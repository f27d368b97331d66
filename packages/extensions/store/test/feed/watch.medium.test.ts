import { getEventListeners } from "node:events";
import { startCluster } from "@octopii/test-helpers/simulated-store-cluster";
import { describe, expect, expectTypeOf, it } from "vitest";
import { defineStore, table } from "../../src/index.ts";
import { board, take } from "./board.ts";

const unavailable = { code: "OCTOPII_STORE_REVISION_UNAVAILABLE" };

describe("watch", () => {
  it("yields the final write to each key of a prefix, in revision and key order", async () => {
    const { run, leader, follower } = await startCluster(board);
    const { write, fail, fill } = leader().commands;
    await run(
      write([
        ["a/2", "old"],
        ["b", "x"],
        ["a/1", "x"],
        ["a/2", "new"],
      ]),
    );
    await run(fill(1));
    await run(fail().catch(() => undefined));
    await run(write([["a/1", null]]));
    const changes = await run(
      take(follower().watch("notes", { prefix: "a/", afterRevision: 0 }), 3),
    );
    expect(changes).toEqual([
      { position: expect.any(String), modRevision: 1, key: "a/1", value: "x" },
      { position: expect.any(String), modRevision: 1, key: "a/2", value: "new" },
      { position: expect.any(String), modRevision: 3, key: "a/1", value: undefined },
    ]);
    expectTypeOf(changes[0]?.value).toEqualTypeOf<string | undefined>();
  });

  it("selects tuple keys by their leading elements", async () => {
    const grid = defineStore({
      name: "grid",
      tables: { cells: table<boolean, [string, number]>() },
      commands: { set: ({ db }, key: [string, number]) => db.cells.set(key, true) },
    });
    const { run, leader } = await startCluster(grid);
    await run(leader().commands.set(["ab", 1]));
    await run(leader().commands.set(["a", 2]));
    const [change] = await run(
      take(leader().watch("cells", { prefix: ["a"], afterRevision: 0 }), 1),
    );
    expect(change?.key).toEqual(["a", 2]);
  });

  it("starts at the current revision, or at the revision that a query read", async () => {
    const { world, run, leader, follower } = await startCluster(board);
    await run(leader().commands.write([["a", "1"]]));
    const afterRevision = await run(follower().queries.revision());
    await run(leader().commands.write([["b", "1"]]));
    const fromNow = take(follower().watch("notes"), 1);
    await world.runFor(200);
    await run(leader().commands.write([["c", "1"]]));
    expect(await run(fromNow)).toMatchObject([{ key: "c" }]);
    const fromRead = take(follower().watch("notes", { afterRevision }), 2);
    expect(await run(fromRead)).toMatchObject([{ key: "b" }, { key: "c" }]);
  });

  it("resumes in the middle of a revision that spans several pages", async () => {
    const { run, leader, follower } = await startCluster(board);
    const keys = Array.from({ length: 400 }, (_, i) => `k${1000 + i}`);
    await run(leader().commands.write(keys.map((key) => [key, "x".repeat(100)])));
    const head = await run(take(leader().watch("notes", { afterRevision: 0 }), 7));
    const rest = follower().watch("notes", { after: head.at(-1)?.position });
    expect([...head, ...(await run(take(rest, 393)))].map(({ key }) => key)).toEqual(keys);
  });

  it("waits on a lagging replica, and continues across a snapshot install", async () => {
    const { world, run, leader, follower } = await startCluster(board, {
      options: { trailingEntries: 0 },
    });
    const lagging = follower();
    let restores = 0;
    lagging.cluster.events.on("snapshot:restored", () => restores++);
    const live = take(lagging.watch("notes", { afterRevision: 0 }), 20);
    await run(leader().commands.write([["k0", "x"]]));
    world.network.isolate(`n${lagging.cluster.id}`);
    for (let i = 1; i < 20; i++) await run(leader().commands.write([[`k${i}`, "x"]]));
    const ahead = take(lagging.watch("notes", { afterRevision: 18 }), 2);
    await world.runFor(2_000);
    await run(leader().cluster.snapshot());
    await world.runFor(500);
    world.network.heal();
    expect((await run(live)).map(({ key }) => key)).toEqual(
      Array.from({ length: 20 }, (_, i) => `k${i}`),
    );
    expect(await run(ahead)).toMatchObject([{ modRevision: 19 }, { modRevision: 20 }]);
    await world.runFor(10);
    expect(restores).toBe(1);
  });

  it("bounds the history, and fails a consumer that falls out of it", async () => {
    const { run, leader } = await startCluster({ ...board, maxHistoryBytes: 2_000 });
    const slow = leader().watch("filler", { afterRevision: 0 });
    await run(leader().commands.fill(0));
    await run(slow.next());
    // The consumer's node or client and the serving node hold a few pages for it.
    for (let i = 1; i < 100; i++) await run(leader().commands.fill(i));
    const error = await run(take(slow, 99)).catch((thrown) => thrown);
    expect(error).toMatchObject(unavailable);
    const { oldestRevision } = error.details;
    expect(oldestRevision).toBeGreaterThan(90);
    const resume = (afterRevision: number) =>
      run(take(leader().watch("filler", { afterRevision }), 1));
    expect(await resume(oldestRevision)).toMatchObject([{ modRevision: oldestRevision + 1 }]);
    await expect(resume(oldestRevision - 1)).rejects.toMatchObject(unavailable);
    await expect(resume(101)).rejects.toMatchObject(unavailable);
  });

  it("keeps a quiet table and a quiet prefix available while others are busy", async () => {
    const { run, leader } = await startCluster({ ...board, maxHistoryBytes: 2_000 });
    const quietPrefix = take(leader().watch("filler", { prefix: "99", afterRevision: 0 }), 1);
    await run(leader().commands.write([["a", "1"]]));
    for (let i = 70; i < 100; i++) await run(leader().commands.fill(i));
    expect(await run(quietPrefix)).toMatchObject([{ key: "99" }]);
    expect(await run(take(leader().watch("notes", { afterRevision: 0 }), 1))).toMatchObject([
      { key: "a" },
    ]);
  });

  it("stays open while idle, and fails on a partitioned node", async () => {
    const { world, run, follower } = await startCluster(board);
    const node = follower();
    let error: unknown;
    const next = node
      .watch("notes")
      .next()
      .catch((thrown) => (error = thrown));
    await world.runFor(20_000);
    expect(error).toBeUndefined();
    world.network.isolate(`n${node.cluster.id}`);
    expect(await run(next)).toMatchObject({ code: "OCTOPII_UNAVAILABLE" });
  });

  it("ends on return(), abort and close, also while it waits", async () => {
    const { world, run, follower } = await startCluster(board);
    const controller = new AbortController();
    const node = follower();
    const returned = node.watch("notes", { signal: controller.signal });
    const first = returned.next();
    await world.runFor(100);
    await returned.return?.();
    expect(await first).toEqual({ done: true, value: undefined });
    expect(getEventListeners(controller.signal, "abort")).toEqual([]);
    const aborted = node.watch("notes", { signal: controller.signal }).next();
    const closed = node
      .watch("notes")
      .next()
      .catch((error) => error);
    await world.runFor(100);
    controller.abort(new Error("stop"));
    await expect(aborted).rejects.toThrow("stop");
    await run(node.close());
    expect(await closed).toMatchObject({ code: "OCTOPII_CLOSED" });
  });

  it("rejects unknown tables, system tables and invalid options", async () => {
    const { run, leader } = await startCluster(board);
    const { watch } = leader();
    await expect(run(watch("nope" as never).next())).rejects.toMatchObject({
      code: "OCTOPII_UNKNOWN_NAME",
    });
    expect(() => watch("$history" as never)).toThrow(/table/);
    expect(() => watch("notes", { afterRevision: -1 })).toThrow(/afterRevision/);
    expect(() => watch("notes", { afterRevision: undefined as never })).toThrow(/position/);
    expect(() => watch("notes", { after: "undefined" })).toThrow(/position/);
  });
});
