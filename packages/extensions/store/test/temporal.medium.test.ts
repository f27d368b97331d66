import { TemporalText } from "@octopii/common";
import { getSystem } from "@octopii/test-helpers/simulated-cluster";
import { startCluster } from "@octopii/test-helpers/simulated-store-cluster";
import {
  otherTemporalValues,
  spellOut,
  temporalValues,
} from "@octopii/test-helpers/temporal-values";
import { expect, it, onTestFinished, vi } from "vitest";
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
    giveMars: (_: null) => onMars,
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

it("delays only the job whose result has a time zone that the leader lacks", async () => {
  // All jobs must meet in one worker.
  const { run, leader, world } = await startCluster(store, { size: 1 });
  const { jobs } = leader();
  const ids = await run(
    Promise.all([
      jobs.enqueue("giveMars", null),
      jobs.enqueue("give", "plain"),
      jobs.enqueue("parse", instant.toString()),
    ]),
  );
  await world.runFor(1_000);
  expect(await run(Promise.all(ids.slice(1).map((id: string) => jobs.get(id))))).toMatchObject([
    { state: "completed", result: 1 },
    { state: "completed", result: instant.epochMilliseconds },
  ]);
});

it("writes nothing before cluster version 3, and names the member to upgrade", async () => {
  let maxClusterVersion = 2;
  const dependencies = () => ({ maxClusterVersion });
  const cluster = await startCluster(store, { dependencies } as never);
  const { run, world, node } = cluster;
  await run(node(1).commands.store("plain"));
  cluster.crash(3);
  maxClusterVersion = 4;
  const onElected = vi.fn();
  const next = defineStore({ name: "app", tables: { rows: table() }, onElected });
  await cluster.restart(1, next);
  await cluster.restart(2, next);
  await world.runFor(10_000);
  expect(onElected).not.toHaveBeenCalled();

  for (const id of [1, 2]) await cluster.restart(id, store);
  await world.runFor(5_000);
  const client = connect<typeof store>(
    { addresses: ["n1:7000"] },
    getSystem(world.process("client")),
  );
  for (const caller of [node(1), node(2), client]) {
    await expect(run(caller.commands.store("instant", { timeoutMs: 1_000 }))).rejects.toMatchObject(
      {
        outcome: "failed",
        message: expect.stringContaining("older release of Octopii: 3."),
      },
    );
    expect(await run(caller.queries.keys())).toEqual(["plain"]);
  }
  const waiting = client.commands.store("instant");
  await run(node(1).cluster.remove(3));
  await run(waiting);
  expect(await run(client.queries.keys())).toEqual(["instant", "plain"]);
});
