import { startCluster } from "@octopii/test-helpers/simulated-store-cluster";
import { describe, expect, it } from "vitest";
import { defineStore, table } from "../../src/index.ts";
import { byBoth, createPeople, type Person, plain, startDirectory } from "./directory.ts";

describe("a row with a TTL", () => {
  it("is hidden on time even if no leader can delete it", async () => {
    const { run, world, nodes, leader, countStored } = await startDirectory(byBoth);
    const { commands, queries } = leader();
    await run(commands.put([[1, { email: "a", city: "x" }, 5_000]]));
    await run(Promise.all(nodes.filter((node) => !node.isExecuting).map((node) => node.close())));
    const stale = { consistency: "stale" } as const;
    const read = () =>
      run(
        Promise.all([
          queries.keys(undefined, stale),
          queries.inCity("x", stale),
          queries.withEmail("a", stale),
        ]),
      );
    expect(await read()).toEqual([[1], [1], 1]);
    await world.runFor(5_000);
    expect(await read()).toEqual([[], [], undefined]);
    expect(countStored("people")).toBe(1);
  });

  it("is deleted in the background across a failover, and a watch reports that", async () => {
    const { run, world, leader, follower, countStored } = await startDirectory(byBoth);
    const changes = follower().watch("people", { afterRevision: 0 });
    await run(
      leader().commands.put([
        [1, { email: "a" }, 60_000],
        [2, {}, 1_000],
      ]),
    );
    const next = async () => (await run(changes.next())).value;
    expect([await next(), await next()]).toMatchObject([{ value: { email: "a" } }, { value: {} }]);
    const startedAt = world.now();
    expect(await next()).toMatchObject({ key: 2, value: undefined });
    expect(world.now() - startedAt).toBeLessThan(1_200);
    await run(leader().cluster.transferLeadership(follower().cluster.id));
    expect(await next()).toMatchObject({ key: 1, value: undefined });
    await world.runFor(100);
    expect(["people", "$index/", "$expiries"].map(countStored)).toEqual([0, 0, 0]);
  });

  it("gets the table's TTL at each write, unless the write or an extension has another", async () => {
    const { run, world, leader } = await startDirectory(table<Person, number>({ ttlMs: 1_000 }));
    const { commands, queries } = leader();
    await run(
      commands.put([
        [1, {}],
        [2, {}],
        [3, {}],
        [4, {}, Infinity],
      ]),
    );
    await world.runFor(600);
    await run(commands.put([[2, {}]]));
    expect(await run(commands.extend([3, 5_000]))).toBe(true);
    await world.runFor(600);
    expect(await run(commands.extend([1, 5_000]))).toBe(false);
    expect(await run(queries.keys())).toEqual([2, 3, 4]);
    await world.runFor(600);
    expect(await run(queries.keys())).toEqual([3, 4]);
    await expect(run(commands.extend([3, 0]))).rejects.toThrow("ttlMs must be a positive number");
  });

  it("is deleted in several transactions if the rows are large", async () => {
    const { run, leader } = await startDirectory(byBoth);
    const row = { padding: new Uint8Array(2 * 1024 * 1024) } as Person;
    await run(leader().commands.put([1, 2, 3].map((key) => [key, row, 1_000])));
    const changes = leader().watch("people", { afterRevision: 1 });
    const next = async () => (await run(changes.next())).value?.modRevision;
    expect([await next(), await next(), await next()]).toEqual([2, 2, 3]);
  });

  it("is deleted after other rows even if its index entries nearly fill a log entry", async () => {
    let people = byBoth;
    for (let i = 0; i < 13; i++) people = people.index(`i${i}`, ["city", `f${i}` as "city"]);
    const { run, world, leader, countStored } = await startDirectory(people, {
      maxEntryBytes: 16_384,
    });
    const { commands } = leader();
    await run(commands.put(Array.from({ length: 8 }, (_, key) => [key, {}, Infinity])));
    await run(commands.put([[8, { city: "x".repeat(950) }, Infinity]]));
    await run(Promise.all(Array.from({ length: 9 }, (_, key) => commands.extend([key, 1_000]))));
    await world.runFor(2_000);
    expect(countStored("people")).toBe(0);
  });

  it("logs a warning if later indexes have made its deletion too large", async () => {
    const { run, world, leader, deploy, logs } = await startDirectory(plain, {
      maxEntryBytes: 8_192,
    });
    await run(leader().commands.put([[1, { city: "x".repeat(950) }, 30_000]]));
    let people = byBoth;
    for (let i = 0; i < 9; i++) people = people.index(`i${i}`, ["city", `f${i}` as "city"]);
    await deploy(people);
    await world.runFor(31_000);
    expect(logs.find(({ message }) => message === "Deleting expired rows failed")).toMatchObject({
      err: { message: expect.stringContaining("raise maxEntryBytes") },
    });
  });

  it.each([1e-9, 0.5, Number.MAX_VALUE])("exists after a write with ttlMs %d", async (ttlMs) => {
    const store = defineStore({
      name: "ttl",
      tables: { t: table<number>() },
      commands: {
        test({ db }) {
          db.t.set("a", 1, { ttlMs });
          return [db.t.expire("a", ttlMs), db.t.get("a")];
        },
      },
    });
    const { run, leader } = await startCluster(store);
    expect(await run(leader().commands.test())).toEqual([true, 1]);
  });

  it("is deleted at the quota, which frees the space", async () => {
    const { run, world, leader, countStored } = await startDirectory(byBoth, {
      maxDataBytes: 50_000,
    });
    const { commands } = leader();
    await run(commands.put(createPeople(1_200).map(([key, value]) => [key, value, 2_000])));
    await expect(run(commands.put([[-1, {}]]))).rejects.toMatchObject({ code: "OCTOPII_NO_SPACE" });
    await world.runFor(4_000);
    expect(countStored("people")).toBe(0);
    await run(commands.put([[-1, {}]]));
  });
});
