import { asClient } from "@octopii/test-helpers/simulated-cluster";
import { startCluster } from "@octopii/test-helpers/simulated-store-cluster";
import { describe, expect, it, vi } from "vitest";
import { encodeKey } from "../../src/data/encoding/keys.ts";
import { decodeValue, encodeValue } from "../../src/data/encoding/values.ts";
import { encodeEntry } from "../../src/data/machine/entry.ts";
import { RangeIndex } from "../../src/features/feed/range-index.ts";
import type { LiveSubscription } from "../../src/features/feed/shared-query.ts";
import { defineStore, table } from "../../src/index.ts";
import { startCounter } from "../remote/support.ts";
import {
  byCity,
  createPeople,
  defineDirectory,
  plain,
  startDirectory,
} from "../tables/directory.ts";
import { createRunner } from "./create-runner.ts";

/** Consumes an iterable in the background. */
function collect<Item>(items: AsyncIterable<Item>) {
  const state = { items: [] as Item[], error: undefined as unknown };
  const consume = async () => {
    for await (const item of items) state.items.push(item);
  };
  consume().catch((error: unknown) => {
    state.error = error;
  });
  return state;
}

const getResults = ({ items }: { items: { result: unknown }[] }) =>
  items.map(({ result }) => result);

async function startBoard() {
  const runs: string[] = [];
  const store = defineStore({
    name: "board",
    tables: { scores: table<number>() },
    commands: {
      set: ({ db }, [key, value, ttlMs]: [string, number, number?]) =>
        db.scores.set(key, value, { ttlMs }),
    },
    queries: {
      get({ db, reject }, key: string) {
        runs.push(key);
        const value = db.scores.get(key) ?? 0;
        if (value === -2) process.exit(1);
        if (value === -3) for (;;);
        if (value === -4) void Promise.resolve().then(() => db.scores.get(key));
        return value < 0 ? reject("NEGATIVE", value) : value;
      },
      first({ db }) {
        runs.push("first");
        return db.scores.keys({ gte: "b", limit: 1 });
      },
      sum: ({ db }, count: number) =>
        Array.from({ length: count }, (_, i) => db.scores.get(`${i}`) ?? 0).reduce((a, b) => a + b),
      second: ({ now }) => Math.floor(now / 1_000),
    },
  });
  const cluster = await startCluster(store);
  const set = async (...row: [string, number, number?]) => {
    await cluster.run(cluster.leader().commands.set(row));
    await cluster.world.runFor(50);
  };
  return { ...cluster, runs, set, live: cluster.follower().live };
}

describe("a live query", () => {
  it("runs again only for the keys and ranges that it read, and yields only changes", async () => {
    const { world, live, runs, set } = await startBoard();
    const [absent, first] = [collect(live.get("a")), collect(live.first())];
    await world.runFor(50);
    await set("d", 1);
    runs.length = 0;
    await set("e", 1);
    await set("aa", 1);
    expect(runs).toEqual([]);
    for (const key of ["a", "a", "c"]) await set(key, 5);
    expect(runs).toEqual(["a", "a", "first"]);
    expect(absent.items).toEqual([
      { result: 0, revision: 0 },
      { result: 5, revision: 4 },
    ]);
    expect(getResults(first)).toEqual([[], ["d"], ["c"]]);
  });

  it("runs again for no other row, however many it read", async () => {
    let runs = 0;
    const store = defineStore({
      name: "tenants",
      tables: { people: byCity, sessions: table<true>() },
      commands: {
        put({ db }, rows: [key: number, city: string, ttlMs?: number][]) {
          for (const [key, city, ttlMs] of rows) db.people.set(key, { city }, { ttlMs });
        },
        logIn: ({ db }) => db.sessions.set("a", true, { ttlMs: 60_000 }),
      },
      queries: {
        read({ db }) {
          runs++;
          const { city } = db.people.by;
          for (let key = 0; key < 1_000; key += 2) db.people.count({ gte: key, lt: key + 1 });
          return [city.range({ prefix: ["a"] }).length, db.people.count({ gte: 5_000, limit: 1 })];
        },
        count: ({ db }) => db.people.by.city.count({ prefix: ["c"] }),
      },
    });
    const { run, world, leader } = await startCluster(store, { size: 1 });
    const { commands, live } = leader();
    const put = async (...rows: [number, string, number?][]) => {
      await run(commands.put(rows));
      await world.runFor(100);
    };
    await put(
      [5_000, "c"],
      ...Array.from({ length: 1_000 }, (_, i): [number, string] => [2 * i, "a"]),
    );
    const [read, count] = [collect(live.read()), collect(live.count())];
    await world.runFor(100);
    runs = 0;
    await run(commands.logIn());
    await put([501, "b"], [1_501, "b"], [5_001, "b"]);
    expect(runs).toBe(0);
    await put([1_500, "b"]);
    expect(getResults(read)).toEqual([
      [1_000, 1],
      [999, 1],
    ]);
    // The count read only the index, until the table's first TTL.
    await put([5_000, "c", 1_000]);
    await world.runFor(2_000);
    expect(getResults(count)).toEqual([1, 0]);
  });

  it("follows a query with many reads, an expiry and the time", async () => {
    const { world, live, set } = await startBoard();
    const [sum, second] = [collect(live.sum(1_000)), collect(live.second())];
    await world.runFor(50);
    await set("999", 1);
    await set("0", 2, 2_000);
    await world.runFor(3_000);
    expect(getResults(sum)).toEqual([0, 1, 3, 1]);
    expect(second.items.length).toBeGreaterThanOrEqual(3);
  });

  it("follows a clock that the store cannot see", async () => {
    let hasExpired = false;
    const queries = { read: () => (hasExpired ? "expired" : "valid") };
    const { world, follower } = await startCluster(defineStore({ name: "clock", queries }));
    const read = collect(follower().live.read());
    await world.runFor(5_000);
    hasExpired = true;
    await world.runFor(1_100);
    expect(getResults(read)).toEqual(["valid", "expired"]);
  });

  it("shares one run among identical subscriptions, and none once they end", async () => {
    const { world, run, live, runs, set } = await startBoard();
    const iterators = Array.from({ length: 50 }, () => live.get("a"));
    const consumers = iterators.map(collect);
    await world.runFor(50);
    runs.length = 0;
    await set("a", 1);
    expect(consumers.map(getResults)).toEqual(Array(50).fill([0, 1]));
    await run(Promise.all(iterators.map((one) => one.return())));
    await set("a", 2);
    expect(runs).toEqual(["a"]);
  });

  it("starts with every acknowledged write, and lets a slow consumer skip to the newest", async () => {
    const { run, live, set, leader } = await startBoard();
    await run(leader().commands.set(["a", 1]));
    const results = live.get("a");
    expect((await run(results.next())).value).toEqual({ result: 1, revision: 1 });
    for (const value of [2, 3, 4]) await set("a", value);
    expect((await run(results.next())).value).toEqual({ result: 4, revision: 4 });
  });

  it("ends alone with its rejection, its handler's failure or its signal", async () => {
    const { world, live, set } = await startBoard();
    const controller = new AbortController();
    const aborted = collect(live.get("a", { signal: controller.signal }));
    const [rejected, exiting, healthy] = ["a", "b", "c"].map((key) => collect(live.get(key)));
    await world.runFor(50);
    controller.abort("stop");
    await set("a", -1);
    await set("b", -2);
    await set("c", 3);
    expect(aborted.error).toBe("stop");
    expect(rejected?.error).toMatchObject({ name: "StoreRejection", code: "NEGATIVE", data: -1 });
    expect(exiting?.error).toMatchObject({ code: "OCTOPII_HANDLER_FAILED" });
    expect(healthy).toMatchObject({ items: [{ result: 0 }, { result: 3 }], error: undefined });
    expect(() => live.get("x".repeat(20_000))).toThrow("Store it in a row");
  });

  it("survives a rerun that loops, or that uses its tables later", async () => {
    const { world, live, set } = await startBoard();
    const [looping, late] = ["a", "b"].map((key) => collect(live.get(key)));
    await world.runFor(50);
    await set("a", -3);
    await set("b", -4);
    await world.runFor(5_000);
    expect(looping?.error).toMatchObject({ message: expect.stringContaining("did not return") });
    expect(late?.error).toMatchObject({ code: "OCTOPII_HANDLER_FAILED" });
  });

  it("leaves half of the time to other work", () => {
    const { runner, rests, countRuns, time } = createRunner();
    for (let id = 0; id < 6; id++) runner.add({ name: "slow", input: encodeValue(id) }, () => null);
    const runsAfterRest = [];
    for (const [delayMs, resume] of rests) {
      time.now += delayMs;
      resume();
      runsAfterRest.push([delayMs, countRuns()]);
    }
    expect(runsAfterRest).toEqual([
      [0, 2],
      [6, 4],
      [6, 6],
      [6, 6],
    ]);
  });

  it("cleans up after many subscriptions in turns", () => {
    const { add, rests, runner, time } = createRunner();
    const subscriptions = Array.from({ length: 6 }, (_, id) => add("count", id));
    for (const subscription of subscriptions) runner.remove(subscription);
    // Each look at the clock takes 2 ms.
    let now = time.now;
    Object.defineProperty(time, "now", { get: () => (now += 2) });
    let turns = 0;
    for (; rests.length > 0 && turns < 10; turns++) rests.shift()?.[1]();
    expect(turns).toBeGreaterThanOrEqual(3);
  });

  it("rests after several short turns too", () => {
    const { add, rests, countRuns } = createRunner();
    for (let id = 0; id < 6; id++) add("slow", id);
    expect([countRuns(), rests[0]?.[0]]).toEqual([2, 6]);
  });

  it("does not add to the cost of each write while it waits to run", () => {
    const { add, machine, rests, runner } = createRunner();
    const subscriptions = Array.from({ length: 100 }, (_, id) => add("count", id));
    const apply = (id: string, keys: number[]) => {
      const value = encodeValue({});
      const writes = keys.map((key) => ({ key: encodeKey("people", key), value }));
      const { head } = machine;
      const revision = head.revision + 1;
      const transactions = [{ revision, writes }];
      machine.apply(encodeEntry({ ...head, id, predecessor: head.id, transactions }));
      rests.shift()?.[1]();
      return subscriptions.map((one) => decodeValue(runner.read(one).result));
    };
    const find = vi.spyOn(RangeIndex.prototype, "find");
    expect(apply("a", [...Array(100).keys()])).toEqual(Array(100).fill(100));
    expect(find.mock.results.flatMap(({ value }) => value).length).toBeLessThanOrEqual(200);
    find.mockRestore();
    expect(apply("b", [-1])).toEqual(Array(100).fill(101));
  });

  it("fails with BUSY while the node's subscriptions hold too much memory", () => {
    const { add, runner } = createRunner(30_000);
    const busy = expect.objectContaining({ code: "OCTOPII_BUSY" });
    const [first, shared, other] = [20_000, 20_000, 20_001].map((bytes) => add("zeros", bytes));
    expect(() => runner.read(other as LiveSubscription)).toThrow(busy);
    expect(() => add("count", "x".repeat(10_000))).toThrow(busy);
    for (const one of [first, shared, other]) runner.remove(one as LiveSubscription);
    expect(runner.read(add("zeros", 28_000)).result.length).toBeGreaterThan(28_000);
  });

  it("waits ten seconds for a leader to declare its index, however many subscribe", () => {
    const { add, runner, time } = createRunner();
    const states = Array.from({ length: 20 }, () => add("byCity")).map(({ state }) => state);
    expect(states).not.toContain("unread");
    time.now += 10_000;
    expect(() => runner.read(add("byCity"))).toThrow("does not exist in the cluster");
  });

  it("waits for an index that is being built", async () => {
    const { run, leader, restart } = await startDirectory(plain);
    await run(leader().commands.put(createPeople(4_000)));
    const node = await restart(1, defineDirectory(byCity));
    expect((await run(node.live.inCity("c1").next())).value?.result).toHaveLength(40);
  });
});

describe("a client's live query", () => {
  it("continues on another node without going back or repeating a result", async () => {
    const { world, run, connect, processes, startNode } = await startCounter();
    const [reader, writer] = [connect([1, 2, 3], asClient("read-only")), connect()];
    const counts = collect(reader.live.count());
    for (const [index, process] of processes.entries()) {
      await world.runUntil(() => counts.items.length === index + 1);
      process.kill();
      await run(writer.commands.add({ by: 1 }));
      await world.runUntil(() => counts.items.length === index + 2);
      await world.runUntilSettled((await startNode(index + 1)).queries.count());
    }
    await world.runFor(10_000);
    expect([getResults(counts), counts.error]).toEqual([[0, 1, 2, 3], undefined]);
    const revisions = counts.items.map(({ revision }) => revision);
    expect(revisions).toEqual(revisions.toSorted((a, b) => a - b));
  });

  it("fails for an unknown name, without a quorum, and when the client closes", async () => {
    const { world, run, connect, processes } = await startCounter();
    const [client, closing] = [connect(), connect()];
    const unknown = collect((client.live as never as { other: typeof client.live.count }).other());
    const [cutOff, closed] = [collect(client.live.count()), collect(closing.live.count())];
    await world.runFor(500);
    await run(closing.close());
    for (const process of processes.slice(1)) process.kill();
    await world.runFor(25_000);
    expect([unknown, closed, cutOff].map(({ error }) => Object(error).code)).toEqual([
      "OCTOPII_UNKNOWN_NAME",
      "OCTOPII_CLOSED",
      "OCTOPII_UNAVAILABLE",
    ]);
  });
});
