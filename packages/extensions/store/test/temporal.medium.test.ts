import { TemporalText } from "@octopii/common";
import { getSystem } from "@octopii/test-helpers/simulated-cluster";
import { startCluster } from "@octopii/test-helpers/simulated-store-cluster";
import {
  otherTemporalValues,
  spellOut,
  temporalValues,
} from "@octopii/test-helpers/temporal-values";
import { expect, it, onTestFinished } from "vitest";
import { z } from "zod";
import { connect, defineStore, table } from "../src/index.ts";
import { testStore } from "../src/testing.ts";

const { Instant: instant, PlainDate: day, Duration: duration } = temporalValues;
const onMars = new TemporalText("ZonedDateTime", "2031-05-17T09:30:00+05:00[Mars/Olympus]");
const fixed = { plain: 1, instant, halves: Float16Array.of(1.5) };
type Name = keyof typeof fixed;
type Event = { at: Temporal.Instant; days: Temporal.PlainDate[]; zoned?: unknown };

const anInstant = z.instanceof(Temporal.Instant);
const toHour = anInstant.transform((at) =>
  at.round({ smallestUnit: "hour", roundingMode: "floor" }),
);

const store = defineStore({
  name: "app",
  tables: {
    rows: table(),
    events: table<Event, number>().unique("at", ["at"]).index("day", ["days[]"]),
    hours: table(z.object({ at: toHour })),
  },
  jobs: {
    echo: (input: unknown) => input,
    give(name: Name, { updateProgress }: { updateProgress(value: unknown): void }) {
      updateProgress(fixed[name]);
      return fixed[name];
    },
    parse: {
      input: z.string().transform((text) => Temporal.Instant.from(text)),
      run: (at: Temporal.Instant) => at.epochMilliseconds,
    },
    round: { input: z.object({ at: toHour }), run: (input: { at: Temporal.Instant }) => input },
  },
  commands: {
    set({ db }, [key, value]: [string, unknown]) {
      db.rows.set(key, value);
      return db.rows.get(key);
    },
    store: ({ db }, name: Name) => db.rows.set(name, fixed[name]),
    give: (_, name: Name) => fixed[name],
    reject: ({ reject }, name: Name) => reject("NO", fixed[name]),
    add: ({ db }, [key, event]: [number, Event]) => db.events.set(key, event),
    addOnMars: ({ db }) =>
      db.events.set(0, { at: instant, days: [], zoned: onMars }, { ttlMs: 5_000 }),
    setHour: ({ db }, at: Temporal.Instant) => db.hours.set("a", { at }),
    storeAt: ({ schedule }, [at, name]: [Temporal.Instant | Temporal.ZonedDateTime, Name]) =>
      schedule({ key: name, at }, "store", name),
    misuse({ db, schedule }, option: string) {
      if (option === "ttlMs") db.rows.set("a", 1, { ttlMs: duration as never });
      else schedule({ key: "a", afterMs: duration as never }, "store", "plain");
    },
  },
  queries: {
    get: ({ db }, key: string) => db.rows.get(key),
    keys: ({ db }) => db.rows.keys(),
    event: ({ db }, key: number) => db.events.get(key),
    hour: ({ db }) => db.hours.get("a"),
    since: ({ db }, at: Temporal.Instant) => db.events.by.at.keys({ gte: [at] }),
    before: ({ db }, end: Temporal.PlainDate) => db.events.by.day.keys({ lt: [end] }),
  },
});

async function openTestStore() {
  const opened = await testStore(store);
  onTestFinished(() => opened.close());
  return opened;
}

it("returns each class from a row, a command, a live query and a backup", async () => {
  const { run, leader, follower, world, restore } = await startCluster(store);
  const client = connect<typeof store>(
    { addresses: ["n2:7000"] },
    getSystem(world.process("client")),
  );
  const live = client.live.get("a")[Symbol.asyncIterator]();
  await run(live.next());
  for (const values of [temporalValues, otherTemporalValues]) {
    expect(spellOut(await run(client.commands.set(["a", values])))).toEqual(spellOut(values));
    expect(spellOut((await run(live.next())).value?.result)).toEqual(spellOut(values));
    expect(spellOut(await run(follower().queries.get("a")))).toEqual(spellOut(values));
  }
  await run(client.commands.store("halves"));
  await run(client.close());
  await run(leader().cluster.transferLeadership(1));
  await world.runFor(1_000);
  await run(leader().backup("/backup"));
  await restore("/backup", "/restored");
  expect(spellOut(await run(follower().queries.get("a")))).toEqual(spellOut(otherTemporalValues));
  expect(await run(follower().queries.get("halves"))).toStrictEqual(fixed.halves);
});

it("passes each class to a job, and stores what a schema makes of one", async () => {
  const { jobs, commands, queries, advance } = await openTestStore();
  const rounded = { at: Temporal.Instant.from("2031-05-17T07:00Z") };
  const echo = await jobs.enqueue("echo", otherTemporalValues);
  const round = await jobs.enqueue("round", { at: instant });
  await advance(0);
  expect(spellOut(await jobs.wait(echo))).toEqual(spellOut(otherTemporalValues));
  expect(spellOut(await jobs.wait(round))).toEqual(spellOut(rounded));
  await commands.setHour(instant);
  expect(spellOut(await queries.hour())).toEqual(spellOut(rounded));
});

it("orders an index by instants and by days, and checks the type of a bound", async () => {
  const { commands, queries } = await openTestStore();
  const times = [-1_000_001n, -1n, 0n, 1n, 10n ** 21n].map((ns) => new Temporal.Instant(ns));
  const days = [
    "-000001-12-31",
    "0000-01-01",
    "2031-05-17[u-ca=hebrew]",
    "2031-05-18",
    "+010000-01-01",
  ].map((text) => Temporal.PlainDate.from(text));
  for (const key of [3, 0, 4, 2, 1])
    await commands.add([
      key,
      { at: times[key] as Temporal.Instant, days: days.slice(key, key + 1) },
    ]);
  for (const [key, at] of times.entries())
    expect(await queries.since(at)).toEqual([0, 1, 2, 3, 4].slice(key));
  expect(await queries.before(day)).toEqual([0, 1]);
  await expect(commands.add([9, { at: new Temporal.Instant(1n), days: [] }])).rejects.toMatchObject(
    {
      code: "UNIQUE_VIOLATION",
      data: { key: 3, values: [expect.any(Temporal.Instant)] },
    },
  );
  await commands.add([3, { at: new Temporal.Instant(-2n), days: [] }]);
  expect(await queries.since(new Temporal.Instant(-2n))).toEqual([3, 1, 2, 4]);
  await expect(queries.since(new Date(0) as never)).rejects.toThrow(
    "the rows have a Temporal.Instant",
  );
  await expect(queries.before(instant as never)).rejects.toThrow(
    "the rows have a Temporal.PlainDate",
  );
  const zoned = temporalValues.ZonedDateTime as never;
  await expect(commands.add([9, { at: zoned, days: [] }])).rejects.toThrow(
    "got a Temporal.ZonedDateTime",
  );
});

it("runs a timer at an instant, or at the start of a day in a time zone", async () => {
  const time = await openTestStore();
  const { commands, queries } = time;
  const tomorrow = new Temporal.Instant(BigInt(time.now()) * 1_000_000n)
    .toZonedDateTimeISO("America/Los_Angeles")
    .add({ days: 2 })
    .startOfDay();
  for (const at of [tomorrow.toPlainDate(), tomorrow.toPlainDateTime()])
    await expect(commands.storeAt([at as never, "plain"])).rejects.toThrow("toZonedDateTime(");
  await commands.storeAt([tomorrow, "plain"]);
  await commands.storeAt([tomorrow.toInstant().add({ hours: 1 }), "instant"]);
  await time.advance(tomorrow.epochMilliseconds - time.now() - 1_000);
  expect(await queries.keys()).toEqual([]);
  await time.advance(2_000);
  expect(await queries.keys()).toEqual(["plain"]);
  await time.advance(3_600_000);
  expect(await queries.keys()).toEqual(["instant", "plain"]);
});

it("refuses a Duration in an option that takes milliseconds, by its name", async () => {
  const { commands, jobs } = await openTestStore();
  const calls = {
    ttlMs: () => commands.misuse("ttlMs"),
    afterMs: () => commands.misuse("afterMs"),
    delayMs: () => jobs.enqueue("echo", 1, { delayMs: duration as never }),
    timeoutMs: () => commands.store("plain", { timeoutMs: duration as never }),
  };
  for (const [name, call] of Object.entries(calls))
    await expect(call()).rejects.toThrow(new RegExp(`${name} must be .* not a Temporal.Duration`));
});

it("indexes and expires a row with an unknown time zone, and fails only its reader", async () => {
  const time = await openTestStore();
  const { commands, queries } = time;
  await commands.addOnMars();
  expect(await queries.since(instant)).toEqual([0]);
  await expect(queries.event(0)).rejects.toThrow("Mars/Olympus");
  await time.advance(10_000);
  await commands.add([1, { at: instant, days: [] }]);
  expect(await queries.since(instant)).toEqual([1]);
});

it.for([1, 3])("writes no such value before cluster version 3, while node %i leads", async (id) => {
  let maxClusterVersion = 2;
  const dependencies = (one: number) => ({ maxClusterVersion: one === 3 ? maxClusterVersion : 3 });
  const cluster = await startCluster(store, {
    dependencies,
    options: { requestTimeoutMs: 2_000 },
  } as never);
  const { run, node, world } = cluster;
  await run(node(id).cluster.transferLeadership(id));
  await world.runFor(1_000);
  const client = connect<typeof store>(
    { addresses: ["n2:7000"] },
    getSystem(world.process("client")),
  );
  const options = { timeoutMs: 2_000 };
  const message = id === 1 ? "older release of Octopii: 3." : "needs cluster version 3";
  for (const { commands, jobs } of [node(1), node(2), client]) {
    const before = node(id).cluster.status().lastIndex;
    const outcomes = Promise.allSettled([
      commands.set(["a", instant], options),
      commands.store("instant", options),
      commands.give("halves", options),
      commands.give("instant", { ...options, idempotencyKey: "k" }),
      commands.reject("instant", options),
      jobs.enqueue("echo", instant),
      // This one shares their batch, and must not wait with them.
      commands.store("plain", options),
    ]);
    const reason = { outcome: "failed", message: expect.stringContaining(message) };
    expect(await run(outcomes)).toMatchObject([
      ...Array(6).fill({ reason }),
      { status: "fulfilled" },
    ]);
    // The waiting calls back off, instead of filling the log with refusals.
    expect(node(id).cluster.status().lastIndex - before).toBeLessThan(40);
  }
  await run(client.commands.storeAt([0, "halves"]));
  await world.runFor(3_000);
  expect(await run(client.queries.keys())).toEqual(["plain"]);
  const waiting = client.commands.set(["a", instant], { timeoutMs: 60_000 });
  maxClusterVersion = 3;
  cluster.crash(3);
  await cluster.start(3);
  expect(spellOut(await run(waiting))).toEqual(spellOut(instant));
  await world.runFor(6_000);
  expect(await run(client.queries.keys())).toEqual(["a", "halves", "plain"]);
});

/** Starts a cluster in which node 3 lacks cluster version 3 until `upgrade()`. */
async function startHalfUpgraded() {
  // All jobs must meet in one worker.
  const options = (one: number) => (one === 1 ? {} : { worker: false });
  let maxClusterVersion = 2;
  const dependencies = (one: number) => ({ maxClusterVersion: one === 3 ? maxClusterVersion : 3 });
  const cluster = await startCluster(store, { dependencies, options } as never);
  await cluster.run(cluster.node(1).cluster.transferLeadership(1));
  await cluster.world.runFor(1_000);
  const upgrade = async (definition = store) => {
    maxClusterVersion = 3;
    await cluster.restart(3, definition);
  };
  return { ...cluster, upgrade };
}

it("delays only the job whose result needs cluster version 3", async () => {
  const { run, node, world, upgrade } = await startHalfUpgraded();
  const { jobs } = node(1);
  const waiting = await run(jobs.enqueue("give", "instant"));
  await world.runFor(1_000);
  const others = await run(
    Promise.all([jobs.enqueue("give", "plain"), jobs.enqueue("parse", instant.toString())]),
  );
  await world.runFor(1_000);
  const states = await run(Promise.all([waiting, ...others].map((id) => jobs.get(id))));
  expect(states).toMatchObject([
    { state: "active" },
    { state: "completed", result: 1 },
    { state: "completed", result: instant.epochMilliseconds },
  ]);
  await upgrade();
  expect(spellOut(await run(jobs.wait(waiting)))).toEqual(spellOut(instant));
});

it("runs onElected once the cluster has version 3, however long that takes", async () => {
  const { run, node, world, restart, upgrade } = await startHalfUpgraded();
  const next = defineStore({
    name: "app",
    include: [store],
    onElected: ({ db }) => db.rows.set("a", instant),
  }) as unknown as typeof store;
  for (const id of [2, 3, 1]) await restart(id, next);
  await world.runFor(10_000);
  await upgrade(next);
  expect(await run(node(1).commands.give("plain"))).toBe(1);
  expect(spellOut(await run(node(1).queries.get("a")))).toEqual(spellOut(instant));
});

it("serves while the backfill of a default waits for cluster version 3", async () => {
  const define = (schema: z.ZodType) =>
    defineStore({
      name: "app",
      tables: { rows: table(schema) },
      commands: { add: ({ db }) => db.rows.set("a", {}), ping: () => 1 },
    });
  const dependencies = () => ({ maxClusterVersion: 2 });
  const cluster = await startCluster(define(z.object({})), { dependencies } as never);
  await cluster.run(cluster.leader().commands.add());
  await cluster.powerCycle([1, 2, 3], 0, define(z.object({ at: anInstant.default(instant) })));
  expect(await cluster.run(cluster.leader().commands.ping())).toBe(1);
});

it("names the members for which a migration waits", async () => {
  const { run, node, world, restart, upgrade } = await startHalfUpgraded();
  const next = defineStore({
    name: "app",
    include: [store],
    version: 2,
    migrations: { 2: ({ db }) => db.rows.set("a", instant) },
  }) as unknown as typeof store;
  for (const id of [2, 1]) await restart(id, next);
  await world.runFor(15_000);
  const alarms = [1, 2].flatMap((id) => node(id).cluster.status().alarms);
  expect(JSON.stringify(alarms)).toContain("older release of Octopii: 3.");
  await upgrade(next);
  await world.runFor(5_000);
  expect(spellOut(await run(node(1).queries.get("a")))).toEqual(spellOut(instant));
});
