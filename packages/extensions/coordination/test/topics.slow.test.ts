import { defineStore, isRejection, type StandardSchema, table } from "@octopii/store";
import { startCluster } from "@octopii/test-helpers/simulated-store-cluster";
import { expect, expectTypeOf, it } from "vitest";
import { type Topic, type TopicMessage, topic } from "../src/index.ts";
import type { TopicOptions } from "../src/topics/types.ts";
import { connectCoordinator } from "./connect-coordinator.ts";

const dayMs = 86_400_000;
const count = (length: number, from = 0) => Array.from({ length }, (_, i) => from + i);

function define(options: TopicOptions<string> = {}) {
  const events = topic("events", options);
  const app = defineStore({
    name: "app",
    maxHistoryBytes: 1_000,
    include: [events],
    tables: { applied: table<number, number>() },
    commands: {
      publish(context, { values, fails }: { values: string[]; fails?: boolean }) {
        const offsets = values.map((value) => events.append(context, value));
        return fails ? context.reject("FAILED") : offsets;
      },
      apply(context, offset: number) {
        context.db.applied.set(offset, (context.db.applied.get(offset) ?? 0) + 1);
        events.commit(context, { consumer: "c", offset });
      },
    },
    queries: {
      applied: ({ db }) => db.applied.range().map(({ value }) => value),
      revision: ({ revision }) => revision,
      firstValue: (context) => events.page(context).messages[0]?.value,
    },
  });
  return { events, app };
}

async function start(options?: TopicOptions<string>, limits?: { maxDataBytes: number }) {
  const { events, app } = define(options);
  const cluster = await startCluster(app, {
    simulation: { startWallTime: Date.UTC(2030, 0, 1) },
    options: limits,
  });
  const client = connectCoordinator(cluster.world, "client").store;
  const publish = (length: number, value = "x") =>
    cluster.run(cluster.leader().commands.publish({ values: count(length).map(() => value) }));
  const getOffsets = (consumer?: string) => cluster.run(events.getOffsets(client, consumer));
  return { ...cluster, events, app, client, publish, getOffsets };
}

it("appends in a command, on a node and from a client, with consecutive offsets", async () => {
  const { run, events, client, leader, follower } = await start();
  expect(await run(leader().commands.publish({ values: ["a", "b"] }))).toEqual([0, 1]);
  const failed = leader().commands.publish({ values: ["lost"], fails: true });
  await expect(run(failed)).rejects.toMatchObject({ code: "FAILED" });
  expect(await run(events.append(follower(), "c"))).toBe(2);
  for (const _ of count(2))
    expect(await run(events.append(client, "d", { idempotencyKey: "d" }))).toBe(3);
  const page = await run(events.page(client, { from: 1, limit: 2 }));
  expectTypeOf(page.messages[0]?.value).toEqualTypeOf<string | undefined>();
  const time = expect.closeTo(Date.UTC(2030, 0, 1), -5);
  expect(page).toEqual({
    messages: [
      { offset: 1, time, value: "b" },
      { offset: 2, time, value: "c" },
    ],
    next: 3,
  });
  expect(await run(events.page(client, { from: 4 }))).toEqual({ messages: [], next: 4 });
  expect(await run(follower().queries.firstValue())).toBe("a");
});

it("runs the appends of one turn together, and fails only the bad ones", async () => {
  const validate = (value: unknown) =>
    typeof value === "string" ? { value } : { issues: [{ message: "not a string" }] };
  const schema: StandardSchema<string> = { "~standard": { version: 1, validate } };
  const { run, events, client, leader } = await start({ schema });
  const append = (i: number) =>
    events.append(client, i === 150 ? (i as never) : `m${i}`, {
      idempotencyKey: i === 160 || i === 161 ? "key" : undefined,
    });
  const results = await run(Promise.all(count(250).map((i) => append(i).catch((e) => e.code))));
  expect(results).toEqual([
    ...count(150),
    "OCTOPII_STORE_INVALID_VALUE",
    ...count(10, 150),
    "OCTOPII_STORE_IDEMPOTENCY_KEY_REUSED",
    ...count(88, 160),
  ]);
  const { messages } = await run(events.page(client, { limit: 1_000 }));
  const stored = count(250).filter((i) => i !== 150 && i !== 161);
  expect(messages.map(({ value }) => value)).toEqual(stored.map((i) => `m${i}`));
  const before = await run(leader().queries.revision());
  await run(Promise.all(count(50).map(append)));
  expect(await run(leader().queries.revision())).toBe(before + 1);
});

it("stores each of many concurrent appends once while leaders crash", async () => {
  const { run, world, events, client, crashLeader } = await start();
  const values: string[] = [];
  const appending = count(20).map(async (writer) => {
    for (const i of count(30))
      values[await events.append(client, `${writer}/${i}`)] = `${writer}/${i}`;
  });
  for (const length of [100, 300]) {
    await world.runUntil(() => values.length >= length);
    await crashLeader();
  }
  await run(Promise.all(appending));
  const { messages } = await run(events.page(client, { limit: 1_000 }));
  expect(values).toHaveLength(600);
  expect(messages.map(({ value }) => value)).toEqual(values);
});

it("follows without a gap or a duplicate while leaders crash", async () => {
  const { run, world, events, client, crashLeader } = await start();
  const seen: [number, string][] = [];
  const stop = new AbortController();
  const following = (async () => {
    for await (const { offset, value } of events.follow(client, { signal: stop.signal }))
      seen.push([offset, value]);
  })();
  const appending = (async () => {
    for (const i of count(150)) expect(await events.append(client, `m${i}`)).toBe(i);
  })();
  for (const length of [20, 60, 100]) {
    await world.runUntil(() => seen.length >= length);
    await crashLeader();
  }
  await run(appending);
  await world.runFor(3_000);
  expect(seen).toEqual(count(150).map((i) => [i, `m${i}`]));
  stop.abort(new Error("stopped"));
  await expect(run(following)).rejects.toThrow("stopped");
});

it("ends a reader that waits for a page or a message when its block ends", async () => {
  const { run, world, events, client } = await start();
  for (const waitMs of [0, 500]) {
    const messages = events.follow(client);
    const waiting = messages.next();
    await world.runFor(waitMs);
    await run(Promise.resolve(messages[Symbol.asyncDispose]()));
    expect(await waiting).toEqual({ done: true, value: undefined });
  }
});

it("fails the readers of messages that a restore has lost, and no others", async () => {
  const { run, world, events, client, publish, node, restore } = await start();
  await publish(2, "kept");
  await run(node(1).backup("/a.backup"));
  const [behind, paused] = [events.follow(client), events.follow(client, { from: 2 })];
  const kept = (await run(behind.next())).value as TopicMessage<string>;
  await publish(2, "lost");
  await run(paused.next());
  const lost = (await run(paused.next())).value as TopicMessage<string>;
  const waiting = events.follow(client, { from: 4 }).next();
  waiting.catch(() => undefined);
  await world.runFor(500);
  await restore("/a.backup", "/restored");
  const error = { code: "OFFSET_LOST", data: { topic: "events", offset: 3 } };
  await expect(run(waiting)).rejects.toMatchObject(error);
  expect((await publish(3, "new"))[0]).toBeGreaterThan(3);
  await expect(run(paused.next())).rejects.toMatchObject(error);
  await expect(run(events.follow(client, { after: lost }).next())).rejects.toMatchObject(error);
  const page = await run(events.page(client, { after: kept }));
  const rest = await run(events.page(client, { from: page.next }));
  const messages = [...page.messages, ...rest.messages];
  expect(messages.map(({ value }) => value)).toEqual(["kept", "new", "new", "new"]);
  for (const message of messages) expect((await run(behind.next())).value).toEqual(message);
});

it("lets no consumer commit a lost message, or skip a new one, after each restore", async () => {
  const { run, events, client, publish, node, restore, getOffsets } = await start();
  const consumer = "c";
  const isLost = { code: "OFFSET_LOST" };
  await publish(1, "kept");
  await run(events.seek(client, { consumer, offset: 0 }));
  await run(node(1).backup("/a.backup"));
  let lost = await publish(3, "lost");
  for (const directory of ["/first", "/second"]) {
    await restore("/a.backup", directory);
    const added = await publish(3, "new");
    const both = events.commit(client, { consumer, offset: 0, count: 2 });
    await expect(run(both)).rejects.toMatchObject(isLost);
    await run(events.commit(client, { consumer, offset: 0 }));
    for (const offset of lost) {
      await expect(run(events.commit(client, { consumer, offset }))).rejects.toMatchObject(isLost);
      await expect(run(events.page(client, { from: offset + 1 }))).rejects.toMatchObject(isLost);
    }
    const early = events.commit(client, { consumer, offset: added[1] as number });
    await expect(run(early)).rejects.toMatchObject({ code: "OFFSET_CONFLICT" });
    const { messages } = await run(events.page(client, { consumer }));
    expect(messages.map(({ offset }) => offset)).toEqual(added);
    await run(events.commit(client, { consumer, offset: added[0] as number, count: 3 }));
    const { end, position } = await getOffsets(consumer);
    expect(position).toBe(end);
    lost = added;
  }
});

it("takes a consumer back to the start if a restore has lost its first commit", async () => {
  const { run, events, client, publish, node, restore } = await start();
  const consumer = "c";
  await publish(2, "kept");
  await run(node(1).backup("/a.backup"));
  const messages = events.follow(client, { consumer });
  for (const offset of [0, 1]) expect((await run(messages.next())).value).toMatchObject({ offset });
  await run(events.commit(client, { consumer, offset: 0 }));
  await restore("/a.backup", "/restored");
  const conflict = { code: "OFFSET_CONFLICT", data: { position: 0 } };
  await expect(run(events.commit(client, { consumer, offset: 1 }))).rejects.toMatchObject(conflict);
  expect((await run(messages.next())).value).toMatchObject({ offset: 0 });
});

it("trims across the offsets that it skipped after a restore", async () => {
  const cluster = await start({ maxAgeMs: 60_000 });
  const { run, world, events, client, publish, node, restore, getOffsets } = cluster;
  await publish(1);
  await run(node(1).backup("/a.backup"));
  await restore("/a.backup", "/restored");
  await world.runFor(20_000);
  const [offset] = (await publish(2)) as [number];
  await world.runFor(45_000);
  expect((await run(events.page(client, { from: 1 }))).next).toBe(offset + 2);
  await world.runFor(20_000);
  expect(await getOffsets()).toMatchObject({ first: offset + 2, end: offset + 2 });
});

it("reads a page at a time for a slow follower, and nothing for an idle one", async () => {
  const { run, world, events, client, publish } = await start();
  let reads = 0;
  const queries = new Proxy(client.queries, {
    get(target, name) {
      return (...input: unknown[]) => {
        reads++;
        return Reflect.get(target, name)(...input);
      };
    },
  });
  const messages = events.follow({ commands: client.commands, live: client.live, queries });
  const first = messages.next();
  await world.runFor(500);
  reads = 0;
  await world.runFor(15_000);
  expect(reads).toBe(0);
  await publish(30, "x".repeat(100_000));
  expect((await run(first)).value?.offset).toBe(0);
  await world.runFor(2_000);
  expect(reads).toBe(1);
  for (const i of count(29, 1)) expect((await run(messages.next())).value?.offset).toBe(i);
  expect(reads).toBe(3);
});

it("applies each message once if two consumers share a name and the leader crashes", async () => {
  const { run, world, events, app, leader, publish, crashLeader } = await start();
  await publish(40);
  let [applied, conflicts] = [0, 0];
  const consume = async (name: string): Promise<void> => {
    const { store } = connectCoordinator(world, name);
    const apply = Reflect.get(store.commands, "apply") as (offset: number) => Promise<void>;
    for await (const { offset } of events.follow(store, { from: 0 })) {
      try {
        await apply(offset);
        applied++;
      } catch (error) {
        if (!isRejection<typeof app>(error) || error.code !== "OFFSET_CONFLICT") throw error;
        expect(error.data.position).toBeGreaterThan(offset);
        conflicts++;
      }
      if (offset === 39) return;
    }
  };
  const consumers = Promise.all([consume("a"), consume("b")]);
  await world.runUntil(() => applied >= 10);
  await crashLeader();
  await run(consumers);
  expect([applied, conflicts]).toEqual([40, 40]);
  expect(await run(leader().queries.applied())).toEqual(count(40).map(() => 1));
});

it("resumes a consumer at its position, which only seek() moves freely", async () => {
  const { run, events, client, publish, getOffsets, powerCycle } = await start();
  const consumer = "c";
  await publish(10);
  await run(events.commit(client, { consumer, offset: 2, count: 3 }));
  await powerCycle([1, 2, 3], 100);
  expect((await run(events.follow(client, { consumer }).next())).value?.offset).toBe(5);
  const conflict = { code: "OFFSET_CONFLICT", data: { topic: "events", position: 5 } };
  for (const offset of [4, 6]) {
    const commit = events.commit(client, { consumer, offset, count: 2 });
    await expect(run(commit)).rejects.toMatchObject(conflict);
  }
  const ahead = { code: "OFFSET_AHEAD", data: { end: 10 } };
  const tooMany = events.commit(client, { consumer, offset: 5, count: 6 });
  await expect(run(tooMany)).rejects.toMatchObject(ahead);
  await expect(run(events.follow(client, { from: 11 }).next())).rejects.toMatchObject(ahead);
  await run(events.seek(client, { consumer, offset: 0 }));
  expect(await getOffsets(consumer)).toEqual({ first: 0, end: 10, position: 0 });
  await run(events.seek(client, { consumer, offset: null }));
  expect((await getOffsets(consumer)).position).toBeUndefined();
});

it("trims by age on an idle, full store, and reuses no offset", async () => {
  const cluster = await start({ maxAgeMs: 10_000 }, { maxDataBytes: 100_000 });
  const { run, world, events, client, publish, getOffsets, crashLeader } = cluster;
  await publish(1);
  await world.runFor(4_000);
  await publish(2_500);
  const noSpace = { code: "OCTOPII_NO_SPACE" };
  await expect(run(events.append(client, "x"))).rejects.toMatchObject(noSpace);
  await world.runFor(5_000);
  expect(await getOffsets()).toMatchObject({ first: 0 });
  await world.runFor(2_000);
  expect(await getOffsets()).toMatchObject({ first: 1 });
  await crashLeader();
  await world.runFor(5_000);
  expect(await getOffsets()).toMatchObject({ first: 2_501, end: 2_501 });
  expect(await run(events.append(client, "x"))).toBe(2_501);
  await world.runFor(11_000);
  expect(await getOffsets()).toMatchObject({ first: 2_502, end: 2_502 });
});

it("trims by size, and rejects a reader of a trimmed offset", async () => {
  const { run, events, client, publish, getOffsets } = await start({ maxBytes: 100_000 });
  const value = "x".repeat(928);
  await publish(1, value);
  const slow = events.follow(client);
  await run(slow.next());
  await publish(299, value);
  const { first, end } = await getOffsets();
  expect(end - first).toBeGreaterThanOrEqual(100);
  expect(end - first).toBeLessThanOrEqual(107);
  const trimmed = { code: "OFFSET_TRIMMED", data: { topic: "events", first } };
  await expect(run(slow.next())).rejects.toMatchObject(trimmed);
  await expect(run(events.page(client, { from: first - 1 }))).rejects.toMatchObject(trimmed);
  expect((await run(events.page(client))).messages[0]?.offset).toBe(first);
});

it("trims while one command appends far more than the topic keeps", async () => {
  const { publish, getOffsets } = await start({ maxBytes: 730 });
  await publish(1_000);
  expect(await getOffsets()).toMatchObject({ first: 990, end: 1_000 });
});

it("applies a deployed retention to a full store", async () => {
  const { world, publish, getOffsets, powerCycle } = await start({}, { maxDataBytes: 50_000 });
  await publish(100, "x".repeat(928));
  await powerCycle([1, 2, 3], 100, define({ maxBytes: 10_000 }).app);
  // The first trim runs before the followers have declared the new limit.
  await world.runFor(2_000);
  expect(await getOffsets()).toMatchObject({ first: 90, end: 100 });
});

it("trims only the messages that every member's retention would", async () => {
  const { run, world, node, leader, publish, getOffsets, restart, elect } = await start({
    maxAgeMs: dayMs,
  });
  await publish(10);
  const { app } = define({ maxAgeMs: 1_000 });
  await restart(1, app);
  await elect();
  if (!node(1).isExecuting) await run(leader().cluster.transferLeadership(1));
  await world.runFor(5_000);
  expect(await getOffsets()).toMatchObject({ first: 0 });
  for (const id of [2, 3]) await restart(id, app);
  await world.runFor(5_000);
  expect(await getOffsets()).toMatchObject({ first: 10 });
});

it("trims by age after a reset of the store time", async () => {
  const { run, world, leader, publish, getOffsets, stepClocks } = await start({ maxAgeMs: 5_000 });
  await stepClocks(30 * dayMs);
  await publish(1);
  await stepClocks(-30 * dayMs);
  await run(leader().cluster.resetTime());
  await world.runFor(2_000);
  expect(await getOffsets()).toMatchObject({ first: 0 });
  await world.runFor(4_000);
  expect(await getOffsets()).toMatchObject({ first: 1 });
});

it("rejects bad input, and changes nothing", async () => {
  const validate = (value: unknown) =>
    typeof value === "string" ? { value } : { issues: [{ message: "not a string" }] };
  const schema: StandardSchema<string> = { "~standard": { version: 1, validate } };
  expectTypeOf(topic("typed", { schema })).toEqualTypeOf<Topic<string>>();
  const { run, events, client, leader, getOffsets } = await start({ schema });
  const deep = count(70).reduce<unknown>((inner) => [inner], 0);
  const other = topic<string>("other");
  const cases: [string, () => Promise<unknown>][] = [
    ["STORE_INVALID_VALUE", () => events.append(client, 1 as never)],
    ["TOO_LARGE", () => events.append(client, "x".repeat(2 ** 20))],
    ["TOO_LARGE", () => events.append(client, deep as never)],
    ["INVALID_INPUT", () => events.page(client, { from: -1 })],
    ["INVALID_INPUT", () => events.page(client, { form: 1 } as never)],
    ["INVALID_INPUT", () => events.page(client, { from: 0, consumer: "c" })],
    ["INVALID_INPUT", () => events.page(client, { after: 1 } as never)],
    ["INVALID_INPUT", () => events.seek(client, { consumer: "c" } as never)],
    ["INVALID_INPUT", () => leader().commands.apply(0.5)],
    ["INVALID_ARGUMENT", () => events.follow(client, { from: Number.NaN }).next()],
    ["UNKNOWN_NAME", () => other.append(client, "x")],
    ["UNKNOWN_NAME", () => other.follow(leader()).next()],
  ];
  for (const [code, call] of cases)
    await expect(run(call())).rejects.toMatchObject({ code: `OCTOPII_${code}` });
  expect(await getOffsets("c")).toEqual({ first: 0, end: 0, position: undefined });
  expect(await run(leader().queries.applied())).toEqual([]);
  expect(() => topic("a.b")).toThrow("name must be 1 to 40");
  expect(() => topic("a", { maxAge: 1 } as never)).toThrow("maxAge is unknown");
  expect(() => events.append(undefined as never, "x")).toThrow("a node or a client");
});
