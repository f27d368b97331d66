import { Readable } from "node:stream";
import { startCluster } from "@octopii/test-helpers/simulated-cluster";
import { expect, it } from "vitest";
import { defineStateMachine } from "../../src/index.ts";
import { decodeSnapshot } from "../../src/machines/typed/stored-format.ts";
import { copySnapshot, readChunks, ScriptedReplica } from "../support/typed-replica.ts";

/** Returns a replica of the definition with `state`, on the data of `source`. */
async function reopen(source: ScriptedReplica<object>, state: object) {
  const replica = new ScriptedReplica(state);
  replica.dropPending();
  await copySnapshot(source.machine, replica.machine);
  return replica;
}

const readSchema = async ({ machine }: ScriptedReplica<object>) =>
  (await decodeSnapshot(Readable.from(readChunks(machine)))).root.schema;

it.each<[string, object, object]>([
  ['"a" was declared as a Set, but the definition has an object', { a: new Set() }, { a: {} }],
  ['"n.a" was declared as an array', { n: { a: [] } }, { n: { a: new Map() } }],
  ["as a number, but the definition has a string", { a: 0 }, { a: "" }],
  ["as a number, but the definition has a date", { a: 0 }, { a: new Date(0) }],
  ["definition has a Temporal.Instant", { a: new Date(0) }, { a: new Temporal.Instant(0n) }],
  ["as a Temporal.Instant", { a: new Temporal.Instant(0n) }, { a: new Temporal.Duration() }],
])("refuses a field of another kind: %s", async (message, before, after) => {
  const next = await reopen(new ScriptedReplica(before), after);
  expect(() => next.hooks.tryMigration(1_000)).toThrow(message);
  await expect(next.read(() => 1)).rejects.toThrow(message);
  await expect(next.write(() => 1)).rejects.toThrow(message);
});

it("compares no stored value, and takes null for any kind", async () => {
  const first = new ScriptedReplica<object>({ a: [], b: null, c: 0 });
  await first.write((state) => void Object.assign(state, { a: "all", b: 1 }));
  const next = await reopen(first, { a: [], b: "", c: null });
  expect(await next.read((state) => state)).toEqual({ a: "all", b: 1, c: 0 });
});

it("remembers the kind of a field that a release has removed", async () => {
  const second = await reopen(new ScriptedReplica<object>({ a: new Set() }), {
    b: 0,
  });
  await second.write(() => 1);
  await expect((await reopen(second, { a: [], b: 0 })).read(() => 1)).rejects.toThrow("a Set");
});

it("serves a rollback from a release that gave a kind to an empty field", async () => {
  const first = { a: undefined, b: null };
  const canary = await reopen(new ScriptedReplica<object>(first), { a: 0, b: [] });
  await canary.write(() => 1);
  const rolledBack = await reopen(canary, first);
  expect(rolledBack.hooks.hasNewFields).toBe(false);
  expect(await rolledBack.read((state) => state)).toEqual(first);
});

it("adopts the leader's kinds for a state that has recorded none", async () => {
  // Like a release before cluster version 3, this replica records no kinds, for lack of room.
  const old = new ScriptedReplica<object>({ a: new Set() }, { maxEntryBytes: 64 });
  await old.write(() => 1);
  expect(Object.keys(await readSchema(old))).toEqual(["version", "fields"]);
  expect(old.hooks.hasNewFields).toBe(false);
  const next = await reopen(old, { a: [] });
  expect(next.digest).toBe(old.digest);
  expect(next.hooks.hasNewFields).toBe(true);
  expect(await next.read(() => 1)).toBe(1);
  await next.write(() => 1);
  expect(next.hooks.hasNewFields).toBe(false);
  await old.apply(next.entry);
  expect([old.digest, (await reopen(next, { a: [] })).digest]).toEqual([next.digest, next.digest]);
  await expect((await reopen(next, { a: new Set() })).read(() => 1)).rejects.toThrow("an array");
});

it("starts with an initial state whose kinds would not fit in an entry", async () => {
  const state = Object.fromEntries(Array.from({ length: 100 }, (_, at) => [`f${at}`, 0]));
  const replica = new ScriptedReplica(state, { maxEntryBytes: 2_000 });
  expect(await replica.write(() => 1)).toBe(1);
});

it("keeps a node unready until its release has a migration, even without any command", async () => {
  const base = { name: "app", commands: {}, queries: { read: (state: object) => state } };
  const first = defineStateMachine({ ...base, state: { blocked: new Set(["eve"]) } });
  const changed = { ...base, release: 1, state: { blocked: [] as string[] } };
  const { run, node, restart, world, powerCycle } = await startCluster(first.create);
  await world.runFor(3_000);
  await restart(2, defineStateMachine(changed).create);
  await world.runFor(8_000);
  expect(node(2).status()).toMatchObject({ cannotUseState: true });
  expect(await run(first.client(node(1)).read())).toEqual({ blocked: new Set(["eve"]) });
  const convert = {
    from: { blocked: new Set<string>() },
    run: ({ blocked }: { blocked: Set<string> }) => ({ blocked: [...blocked] }),
  };
  const migrated = defineStateMachine({ ...changed, version: 2, migrations: { 2: convert } });
  await powerCycle([1, 2, 3], 0, migrated.create);
  expect(await run(migrated.client(node(2)).read())).toEqual({ blocked: ["eve"] });
});
