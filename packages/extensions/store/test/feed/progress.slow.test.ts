import { asClient, getSystem, members } from "@octopii/test-helpers/simulated-cluster";
import { startCluster } from "@octopii/test-helpers/simulated-store-cluster";
import { describe, expect, expectTypeOf, it, onTestFinished, vi } from "vitest";
import { Feed } from "../../src/features/feed/feed.ts";
import { connect, type Store } from "../../src/index.ts";
import { board, take } from "./board.ts";

describe.each(["node", "client"])("watches on a %s", (kind) => {
  async function start(maxHistoryBytes = board.maxHistoryBytes) {
    const cluster = await startCluster({ ...board, maxHistoryBytes });
    const process = cluster.world.process("client", { identity: asClient() });
    const addresses = members.map(({ address }) => address);
    const store: Store<typeof board> =
      kind === "node" ? cluster.follower() : connect({ addresses }, getSystem(process));
    const write = (...keys: string[]) =>
      cluster.run(cluster.leader().commands.write(keys.map((key) => [key, "x".repeat(500)])));
    const evictHistory = async () => {
      for (let i = 0; i < 10; i++) await write(`busy/${i}`);
    };
    return { ...cluster, store, write, evictHistory };
  }

  it("wakes only the one of 10,000 watches that a write concerns", async () => {
    const { world, run, store, write } = await start();
    const firsts = Array.from({ length: 10_000 }, (_, user) =>
      store.watch("notes", { prefix: `${user}/`, afterRevision: 0 }).next(),
    );
    await world.runFor(2_000);
    const read = vi.spyOn(Feed.prototype, "read");
    onTestFinished(() => read.mockRestore());
    const setTimer = vi.spyOn(world.process("client").scheduler, "setTimer");
    await write("unwatched", "7/a");
    await world.runFor(3_000);
    expect(await firsts[7]).toMatchObject({ value: { key: "7/a" } });
    expect(read).toHaveBeenCalledTimes(1);
    expect(setTimer.mock.calls.length).toBeLessThan(100);
    await run(store.commands.fill(1));
  });

  it("reports the progress of a quiet watch, from which another can resume", async () => {
    const { world, run, store, write, evictHistory } = await start(2_000);
    await write("quiet/1");
    const items = store.watch("notes", { prefix: "quiet/", afterRevision: 0, progress: true });
    const seen: { position: string; key?: string | undefined }[] = [];
    void (async () => {
      for await (const item of items) seen.push(item);
    })();
    await world.runFor(100);
    await evictHistory();
    await world.runFor(5_000);
    await items.return?.();
    expect(seen).toEqual([
      expect.objectContaining({ key: "quiet/1" }),
      { position: "11", revision: 11 },
    ]);
    await write("quiet/2");
    const resumed = store.watch("notes", { prefix: "quiet/", after: "11" });
    const [change] = await run(take(resumed, 1));
    expect(change).toMatchObject({ key: "quiet/2" });
    expectTypeOf(change).exclude<undefined>().toHaveProperty("key").toEqualTypeOf<string>();
  });

  it("keeps a quiet watch through other keys' traffic, a paused consumer and a reconnect", async () => {
    const { world, run, store, write, evictHistory } = await start(2_000);
    const changes = store.watch("notes", { prefix: "quiet/", afterRevision: 0 });
    await write("quiet/0");
    await run(changes.next());
    for (let i = 1; i <= 6; i++) {
      await write(`quiet/${i}`);
      await evictHistory();
    }
    for (let i = 1; i <= 6; i++) expect((await run(changes.next())).value.key).toBe(`quiet/${i}`);
    await evictHistory();
    await world.runFor(1_500);
    const next = changes.next();
    if (kind === "node") for (const { id } of members) world.network.isolate(`n${id}`);
    else world.network.isolate("client");
    await world.runFor(6_000);
    world.network.heal();
    await run(store.commands.write([["quiet/7", ""]]));
    expect((await run(next)).value.key).toBe("quiet/7");
  });

  it("reports no progress beyond the changes of a slow consumer", async () => {
    const { world, run, store, write } = await start();
    const items = store.watch("notes", { progress: true });
    expect((await run(items.next())).value).toEqual({ position: "0", revision: 0 });
    const keys: string[] = [];
    // Some revisions are larger than a page, and heartbeats arrive between them.
    for (const count of [1, 1, 1, 1, 1, 80, 1, 80, 1]) {
      const added = Array.from({ length: count }, (_, i) => `k${1_000 + keys.length + i}`);
      keys.push(...added);
      await write(...added);
      await world.runFor(600);
    }
    await run(store.commands.fill(1));
    const received = await run(take(items, keys.length + 1));
    expect(received.map(({ key }) => key)).toEqual([...keys, undefined]);
    expect(received.at(-1)).toEqual({ position: "10", revision: 10 });
  });
});

it("applies a lower maxHistoryBytes to a table that is no longer written", async () => {
  const cluster = await startCluster(board);
  for (let i = 0; i < 20; i++) await cluster.run(cluster.leader().commands.fill(i));
  for (const { id } of members) await cluster.restart(id, { ...board, maxHistoryBytes: 2_000 });
  // The limit applies once the last member has declared it.
  await cluster.world.runFor(1_000);
  const leader = await cluster.elect();
  await expect(
    cluster.run(leader.watch("filler", { afterRevision: 0 }).next()),
  ).rejects.toMatchObject({ code: "OCTOPII_STORE_REVISION_UNAVAILABLE" });
});
