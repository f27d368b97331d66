import { asClient, getSystem, members } from "@octopii/test-helpers/simulated-cluster";
import { startCluster } from "@octopii/test-helpers/simulated-store-cluster";
import { describe, expect, expectTypeOf, it } from "vitest";
import { z } from "zod";
import { hashSchema } from "../../src/data/tables/hash-schema.ts";
import { validate } from "../../src/definition/validate.ts";
import {
  type ConnectOptions,
  connect,
  type StoreDefinition,
  type StoreNode,
} from "../../src/index.ts";
import { shops } from "./shop.ts";

type Shop = typeof shops.notes;
const euros = { id: "tea", amount: 100, currency: "EUR" };

async function startShop(first: StoreDefinition = shops.base) {
  const cluster = await startCluster(first as Shop);
  const { world, nodes } = cluster;
  let clients = 0;
  return {
    ...cluster,
    node: (id: number) => nodes[id - 1] as StoreNode<Shop>,
    /** Resolves with the result or the error. */
    settle: (call: Promise<unknown>) => cluster.run(call.catch((error: unknown) => error)),
    connect(options: Partial<ConnectOptions> = {}) {
      const host = world.process(`client${clients++}`, { identity: asClient() });
      const addresses = members.map(({ address }) => address);
      return connect<Omit<Shop, "version">>({ addresses, ...options }, getSystem(host));
    },
  };
}

describe("the hash of a schema", () => {
  const of = (schema: object) => hashSchema(schema as z.ZodAny);
  const create = () => z.object({ at: z.date(), id: z.number().default(Math.random) });

  it("is equal for equal code, even with a random default", () => {
    expect(of(create())).toBe(of(create()));
  });

  it("changes with a new field", () => {
    expect(of(create().extend({ note: z.string() }))).not.toBe(of(create()));
  });

  it("changes with a field that is named default", () => {
    expect(of(z.object({ default: z.string() }))).not.toBe(of(z.object({ default: z.number() })));
  });

  it("covers a schema without JSON Schema by its properties", () => {
    const standard = { "~standard": { version: 1, validate: (value: unknown) => ({ value }) } };
    expect(of({ ...standard, entries: { a: 1 } })).not.toBe(of({ ...standard, entries: {} }));
  });
});

describe("an input schema", () => {
  const item = z.object({ a: z.number() });
  const extra = { a: 1, b: 2 };

  it.each<[string, z.ZodType, unknown]>([
    ["b", item, extra],
    ["b", z.object({}), { b: 2 }],
    ["list.0.b", z.object({ list: z.array(item) }), { list: [extra] }],
    ["k.b", z.map(z.string(), item), new Map([["k", extra]])],
    ["item.b", z.object({ item }).transform(({ item }) => item.a), { item: extra }],
  ])("rejects the field %s instead of stripping it", (path, schema, input) => {
    expect(() => validate("Command", schema, input)).toThrow(`${path}: Unknown field`);
  });

  it.each<[z.ZodType, unknown]>([
    [item, { a: 1, b: undefined }],
    [item.loose(), extra],
    [item.transform(({ a }) => ({ renamed: a })), { a: 1 }],
    [z.preprocess((value) => structuredClone(value), item), { a: 1, unknown: extra }],
    [z.unknown().transform((wrapped) => ({ wrapped })), { nested: extra }],
  ])("may rename, wrap, pass on or deliberately strip fields (%#)", (schema, input) => {
    expect(validate("Command", schema, input)).toEqual(schema.parse(input));
  });
});

describe("a deploy without a migration", () => {
  it("runs the calls of one new node on its code, and old calls too", async () => {
    const { run, restart, follower, leader } = await startShop();
    const added = await restart(follower().cluster.id, shops.field);
    expect(await run(added.commands.place(euros))).toMatchObject({ currency: "EUR" });
    expect(leader()).toBe(added);
    const old = follower();
    expect(await run(old.commands.place({ id: "old", amount: 1 }))).toMatchObject({ amount: 1 });
    await run(old.cluster.transferLeadership(old.cluster.id)).catch(() => undefined);
    expect(await run(added.commands.place(euros))).toMatchObject({ currency: "EUR" });
  });

  it("orders releases by their number, not by when they start", async () => {
    const { world, run, restart, follower, leader } = await startShop({
      ...shops.base,
      release: 2,
    });
    const before = leader();
    const older = await restart(follower().cluster.id, { ...shops.field, release: 1 });
    await run(older.commands.place({ id: "tea", amount: 1 }));
    await world.runFor(1_000);
    expect(leader()).toBe(before);
  });

  it("loses no field when the removal of that field is rolled back", async () => {
    const { world, settle, restart } = await startShop(shops.field);
    await restart(1, { ...shops.base, release: 2 });
    await world.runFor(1_000);
    const { commands } = await restart(2, shops.field);
    expect(await settle(commands.place(euros))).toMatchObject({ outcome: "failed" });
  });

  it("hands over ever more rarely to a release that crashes whenever it leads", async () => {
    const { world, run, node, restart, follower, elect } = await startShop();
    const { id } = follower().cluster;
    let crashes = 0;
    for (; crashes < 20; crashes++) {
      const { cluster } = await restart(id, shops.field);
      const deadline = world.now() + 5_000;
      await world.runUntil(() => cluster.isLeader || world.now() > deadline);
      if (!cluster.isLeader) break;
      // Without a quorum, closing is the same as a crash to the other nodes.
      world.network.isolate(`n${id}`);
      await world.runFor(1_000);
      await run(node(id).close());
      world.network.heal();
      await elect();
    }
    // Each of the two old nodes counts its own handovers, and waits 15 seconds after the sixth.
    expect(crashes).toBeGreaterThanOrEqual(6);
    expect(crashes).toBeLessThanOrEqual(12);
    expect((await elect()).cluster.status().alarms).toMatchObject([
      { type: "deployStuck", message: expect.stringContaining("keeps losing the leadership") },
    ]);
    await run(node((id % 3) + 1).commands.place({ id: "tea", amount: 1 }));
    // The cause may have been the network, so the release gets another chance.
    const placed = node(id).commands.place(euros, { timeoutMs: 20_000 });
    expect(await run(placed)).toMatchObject({ currency: "EUR" });
  });

  it("counts all code without a release as equal, and warns once if it differs", async () => {
    const { world, run, restart, follower, leader, logs } = await startShop();
    const countWarnings = () => logs.filter((line) => line.includes("without a release")).length;
    const [before, { id }] = [leader(), follower().cluster];
    await restart(id, shops.base);
    await world.runFor(1_000);
    expect(countWarnings()).toBe(0);
    for (const code of [shops.field, shops.notes]) {
      const { commands } = await restart(id, { ...code, release: 0 });
      expect(await run(commands.place({ id: "tea", amount: 1 }))).toEqual({ amount: 1 });
      await world.runFor(1_000);
    }
    expect(leader()).toBe(before);
    expect(countWarnings()).toBe(1);
  });

  it("runs the old code again when a rollback has replaced the last higher release", async () => {
    const { world, run, restart } = await startShop({ ...shops.field, release: 2 });
    const results = [];
    for (const id of [1, 2, 3]) {
      const { commands } = await restart(id, { ...shops.base, release: 1 });
      await world.runFor(1_000);
      results.push((await run(commands.place({ id: "tea", amount: 1 }))).currency);
    }
    expect(results).toEqual(["USD", "USD", undefined]);
  });

  it("follows a live query through the leader if its own code cannot run it", async () => {
    const { run, node, restart, connect, crash } = await startShop(shops.field);
    await run(node(3).commands.place(euros));
    for (const id of [1, 2]) await restart(id, { ...shops.cents, minCallerVersion: 1 });
    await run(node(1).queries.get("tea"));
    const results = [node(3), connect({ addresses: ["n3:7000"] })].map(({ live }) =>
      live.get("tea"),
    );
    const expectNext = async (amount: number) => {
      for (const one of results)
        expect((await run(one.next())).value?.result).toMatchObject({ amount });
    };
    await expectNext(10_000);
    const [old, other] = [node(3), node(node(1).isExecuting ? 2 : 1)];
    crash(3 - other.cluster.id);
    await run(old.commands.place({ ...euros, amount: 2 }));
    await expectNext(200);
  });

  it("does not count a graceful restart as a crash", async () => {
    const { run, restart } = await startShop();
    for (let starts = 0; starts < 14; starts++)
      await run((await restart(1, shops.field)).commands.place(euros));
  });
});

describe("a client", () => {
  it("fails or waits until the nodes have its code, and then skips the old ones", async () => {
    const { run, settle, restart, connect } = await startShop();
    const client = connect({ addresses: ["n3:7000"] });
    expect(await settle(client.commands.place(euros))).toMatchObject({
      code: "OCTOPII_INVALID_INPUT",
      outcome: "failed",
    });
    expect(await settle(client.commands.note("tea"))).toMatchObject({
      code: "OCTOPII_UNKNOWN_NAME",
      outcome: "failed",
    });
    const waiting = connect({ release: 7 }).commands.place(euros);
    await restart(1, { ...shops.notes, release: 7 });
    expect(await run(waiting)).toMatchObject({ currency: "EUR" });
    expect(await run(client.queries.get("tea"))).toMatchObject({ isNew: true });
    const change = client.watch("notes", { afterRevision: 0 }).next();
    await run(client.commands.note("tea"));
    expect((await run(change)).value).toMatchObject({ key: "tea" });
  });

  it("gets no rows of another version from a query or a watch, nor does a node", async () => {
    const { world, run, settle, node, restart, connect } = await startShop(shops.field);
    const unversioned = connect();
    const tolerant = connect({ version: "any" });
    for (const client of [unversioned, tolerant]) await run(client.commands.place(euros));
    const next = (store: Pick<typeof unversioned, "watch">, afterRevision?: number) =>
      store
        .watch("orders", afterRevision === undefined ? {} : { afterRevision })
        .next()
        .catch((error: unknown) => error);
    const oldWatches = Promise.all([next(node(3)), next(unversioned)]);
    const tolerantWatch = next(tolerant);
    const upgraded = connect({ version: 2 });
    const early = Promise.all([upgraded.queries.get("tea"), next(upgraded, 0)]);
    await world.runFor(1_000);
    for (const id of [1, 2]) await restart(id, shops.cents);
    const mismatch = { code: "OCTOPII_SCHEMA_MISMATCH", outcome: "failed" };
    expect(await run(oldWatches)).toMatchObject([mismatch, mismatch]);
    expect(await run(early)).toMatchObject([
      { amount: 10_000 },
      { code: "OCTOPII_STORE_REVISION_UNAVAILABLE" },
    ]);
    expect(await run(tolerantWatch)).toMatchObject({ value: { value: { amount: 10_000 } } });
    // The second client is an old one that starts after the migration.
    for (const old of [unversioned, connect(), connect({ version: 1 })]) {
      expect(await settle(old.queries.get("tea"))).toMatchObject(mismatch);
      expect(await settle(old.commands.place(euros))).toMatchObject(mismatch);
      expect(await run(next(old))).toMatchObject(mismatch);
    }
    const change = next(upgraded);
    await world.runFor(500);
    await run(tolerant.commands.place(euros));
    expect(await run(change)).toMatchObject({ value: { value: { amount: 10_000 } } });
  });

  it("must state a version above 1 to compile", () => {
    type Options = Parameters<typeof connect<typeof shops.cents>>[0];
    expectTypeOf<{ addresses: string[]; version: 2 }>().toExtend<Options>();
    expectTypeOf<{ addresses: string[] }>().not.toExtend<Options>();
  });
});
