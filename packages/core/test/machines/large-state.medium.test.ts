import { Readable } from "node:stream";
import { format, inspect, isDeepStrictEqual } from "node:util";
import { serialize } from "node:v8";
import { noopLogger } from "@octopii/common";
import { systemScheduler } from "@octopii/system";
import { cloneState } from "@octopii/typed-state";
import { describe, expect, it } from "vitest";
import {
  describeExactly,
  separate,
} from "../../../internal/typed-state/test/support/random-handler.ts";
import { defineStateMachine } from "../../src/machines/typed/define-state-machine.ts";
import { copySnapshot, readChunks, ScriptedReplica } from "../support/typed-replica.ts";

function createState(length: number, textLength = 1) {
  const rows = Array.from({ length }, (_, id) => ({ id, text: `${id}`.padEnd(textLength) }));
  return separate({
    rows,
    lines: rows.map((row) => row.text),
    byId: Object.fromEntries(rows.map((row) => [2 * row.id, row])),
    map: new Map(rows.map((row) => [row.id, row])),
    tags: new Set(rows.map((row) => row.id)),
  });
}
type State = ReturnType<typeof createState>;
type Row = State["rows"][number];
type Case = [name: string, handler: (state: State) => unknown];

describe.each([5, 300])("with %i items", (size) => {
  it.each<Case>([
    ["a new integer key", ({ byId }) => Object.assign(byId, { 1: "new" })],
    ["a spread", (state) => Object.assign(state, { byId: { ...state.byId, 1: "new" } })],
    ["a spread row", ({ map }) => map.set(1, { ...(map.get(1) as Row), id: -1 })],
    ["an item that moves", ({ rows }) => rows.unshift(...rows.splice(3, 1))],
    ["a string that moves", ({ lines }) => lines.unshift(...lines.splice(3, 1))],
    [
      "a moved and changed item",
      ({ rows }) => Object.assign((rows.shift() && rows[3]) as Row, { id: -1 }),
    ],
    [
      "filtered rows",
      (state) => Object.assign(state, { rows: state.rows.filter(({ id }) => id !== 2) }),
    ],
    [
      "strings that are pushed again",
      ({ lines }) => {
        const kept = lines.slice(1);
        lines.length = 0;
        lines.push(...kept);
      },
    ],
    ["filtered strings", (state) => Object.assign(state, { lines: state.lines.toSpliced(2, 1) })],
    [
      "a key that moves",
      ({ map }) => [map.get(0) as Row].map((row) => map.delete(0) && map.set(0, row)),
    ],
    ["a row under a new key", ({ map }) => map.set(-1, map.get(0) as Row).delete(0)],
    ["a row in another collection", ({ map, rows }) => map.set(-1, rows.pop() as Row)],
    [
      "a renamed field",
      (state) => Reflect.deleteProperty(Object.assign(state, { list: state.rows }), "rows"),
    ],
  ])("logs no unchanged value for %s", async (_, command) => {
    const model = createState(size, 500);
    const replica = new ScriptedReplica(model);
    await replica.write((state) => void command(state));
    command(model);
    expect(await replica.read((state) => state)).toEqual(model);
    expect(replica.entry.length).toBeLessThan(80);
  });

  it("logs no text of the rows that a command has copied and shifted", async () => {
    const replica = new ScriptedReplica(createState(size, 500));
    await replica.write(
      (state) => void Object.assign(state, { rows: cloneState(state.rows).slice(1) }),
    );
    expect(replica.entry.length).toBeLessThan(20 * size);
  });

  it("keeps the views readable after their command, and refuses writes", async () => {
    const model = createState(size);
    const replica = new ScriptedReplica(model);
    const created = { id: -1, text: "" };
    let kept = model;
    await replica.write((state) => {
      state.rows.push(created);
      kept = state;
    });
    model.rows.push(created);
    await replica.write(({ map }) => map.clear());
    expect(describeExactly(kept)).toBe(describeExactly(model));
    expect(JSON.stringify(kept)).toBe(JSON.stringify(model));
    expect(inspect(kept.map)).toContain("{ id: 1, text: '1' }");
    expect(() => format("%o", kept.rows[0])).not.toThrow();
    const lateWrites = [
      () => kept.map.delete(1),
      () => kept.tags.add(-1),
      () => kept.rows.shift(),
      () => (kept.byId[0] as Row).id++,
      () => created.id++,
    ];
    for (const write of lateWrites) expect(write).toThrow(/read.only/);
    await replica.write((state) => void Object.assign(state, { map: kept.map }));
    expect(await replica.read(({ map }) => map)).toEqual(model.map);
  });

  it.each<Case>([
    ["a Map", ({ map }) => map.clear()],
    ["a Set", ({ tags }) => tags.add(-1)],
    ["an array", ({ rows }) => rows.shift()],
    ["an object", ({ byId }) => delete byId[0]],
    ["a row", ({ map }) => (map.get(0) as Row).id++],
  ])("refuses a query that changes %s", async (_, query) => {
    await expect(new ScriptedReplica(createState(size)).read(query)).rejects.toThrow();
  });

  it.each(["read", "write"] as const)("equals plain data, and its copy, in a %s", async (call) => {
    const other = new Set(Array.from({ length: size }, (_, id) => id + 1));
    const model = { ...createState(size), at: [new Date(1)], bytes: Buffer.of(1), other };
    const compare = (state: typeof model) => [
      ...[state, cloneState(state)].map((one) => isDeepStrictEqual(one, model)),
      Object.getPrototypeOf(state.map) === Map.prototype,
      Object.getPrototypeOf(state.tags) === Set.prototype,
      Object.getPrototypeOf(state.at[0]) === Date.prototype,
      !isDeepStrictEqual(state.tags, state.other),
      !isDeepStrictEqual(state.tags, new Set(model.other)),
    ];
    expect(await new ScriptedReplica(model)[call](compare)).toEqual(Array(7).fill(true));
  });
});

it.each<Case>([
  ["Object.freeze", ({ byId }) => Object.freeze(byId)],
  ["structuredClone", ({ map }) => structuredClone(map)],
  ["v8.serialize", ({ tags }) => serialize(tags)],
])("fails a query with %s in testClient(), as on a large state", async (_, query) => {
  const queries = { read: (state: object) => query(state as State) };
  const small = defineStateMachine({ name: "a", state: createState(1), commands: {}, queries });
  const error = await new ScriptedReplica(createState(100)).read(query).catch((thrown) => thrown);
  await expect(small.testClient().read()).rejects.toThrow((error as Error).message);
});

it("writes a snapshot in small chunks, and refuses a truncated one", async () => {
  const model = { nested: [createState(10_000)] };
  const [source, target] = [new ScriptedReplica(model), new ScriptedReplica({})];
  const chunks = [...readChunks(source.machine)];
  expect(Math.max(...chunks.map((chunk) => chunk.length))).toBeLessThan(64 * 1024);
  await expect(target.machine.restore(Readable.from(chunks.slice(0, -1)))).rejects.toThrow(
    "truncated",
  );
  expect(await target.read((state) => state)).toEqual({});
  await copySnapshot(source.machine, target.machine);
  expect(await target.read((state) => describeExactly(state))).toBe(describeExactly(model));
});

it("yields to the event loop while it restores one large chunk", async () => {
  let now = 0;
  const clock = { now: () => 5 * now++ };
  const { machine } = new ScriptedReplica({}, { clock, scheduler: systemScheduler });
  const bytes = Buffer.concat([...readChunks(new ScriptedReplica(createState(2_000)).machine)]);
  const turned = new Promise((resolve) => setImmediate(resolve, "turned"));
  const restored = machine.restore(Readable.from([bytes]));
  expect(await Promise.race([turned, restored])).toBe("turned");
  await restored;
});

it("yields to the event loop while it encodes a snapshot, and reports the time", async () => {
  let now = 0;
  const host = { clock: { now: () => now++ }, scheduler: systemScheduler };
  const { machine, hooks } = new ScriptedReplica(createState(2_000), host);
  const turned = new Promise((resolve) => setImmediate(resolve, "turned"));
  const encoded = Readable.from(readChunks(machine)).toArray();
  expect(await Promise.race([turned, encoded])).toBe("turned");
  expect(await encoded).toHaveLength(hooks.snapshotMs);
});

it("logs a copy of a collection in full, so the state cannot double for free", async () => {
  const replica = new ScriptedReplica(
    { parts: [createState(100)] as object[] },
    { maxEntryBytes: 20_000 },
  );
  const double = () => replica.write(({ parts }) => parts.push(...cloneState(parts)));
  await double();
  await double();
  await expect(double()).rejects.toMatchObject({ code: "OCTOPII_TOO_LARGE" });
});

it("refuses to move a collection below the deepest level", async () => {
  const replica = new ScriptedReplica({ inner: new Set(Array(100).keys()) as object });
  const wrap = () => replica.write((state) => void Object.assign(state, { inner: [state.inner] }));
  for (let levels = 2; levels < 250; levels++) await wrap();
  await expect(wrap()).rejects.toThrow("deeper than 250 levels");
  await copySnapshot(replica.machine, new ScriptedReplica({}).machine);
});

it("warns about a handler that takes over 100 ms, once a minute", async () => {
  let now = 0;
  const warnings: unknown[] = [];
  const logger = { ...noopLogger, warn: (fields: unknown) => void warnings.push(fields) };
  const replica = new ScriptedReplica({}, { clock: { now: () => now }, logger });
  const take = (durationMs: number) => () => {
    now += durationMs;
  };
  for (const durationMs of [100, 101, 59_000, 1_000]) await replica.write(take(durationMs));
  await replica.read(take(200));
  expect(warnings).toEqual([
    { handler: "write", durationMs: 101 },
    { handler: "write", durationMs: 1_000 },
    { handler: "read", durationMs: 200 },
  ]);
});

it("returns 250,000 values, and names the limit and listKeys for more", async () => {
  const replica = new ScriptedReplica(createState(100));
  const message = /more than 250000 values.*listKeys/;
  expect(await replica.read(() => Array(249_999).fill(0))).toHaveLength(249_999);
  await expect(replica.read(() => Array(250_000).fill(0))).rejects.toThrow(message);
  await expect(replica.write(({ map }) => Array(1_000).fill(map))).rejects.toThrow(message);
});

it("refuses an oversized result before it lists the keys of a large object", async () => {
  const ownKeys = () => expect.unreachable();
  const query = ({ byId }: State) => [Array(249_500).fill(0), new Proxy(byId, { ownKeys })];
  await expect(new ScriptedReplica(createState(300)).read(query)).rejects.toThrow("listKeys");
});

it.each<[string, unknown]>([
  ["a long text", "x".repeat(2_049)],
  ["large collections", createState(65)],
])("gives all queries one view of a row with %s, until it changes", async (_, value) => {
  const model = { row: { count: 0, value } };
  const [leader, follower] = [new ScriptedReplica(model), new ScriptedReplica(model)];
  const seen = new Set<typeof model.row>();
  for (let round = 0; round < 3; round++) {
    // A follower applies the second entry to its tables in place.
    for (let step = 0; step < 2; step++) {
      await leader.write(({ row }) => row.count++);
      await follower.apply(leader.entry);
    }
    for (let step = 0; step < 2; step++) await follower.read(({ row }) => void seen.add(row));
  }
  expect([...seen].map(cloneState)).toEqual([2, 4, 6].map((count) => ({ count, value })));
});

it.each([3, 300])("encodes what a query's wrapper of a view with %i keys shows", async (size) => {
  const user = { ...createState(size).byId, password: "secret" };
  const get = (view: object, key: string) => (key === "password" ? null : Reflect.get(view, key));
  const result = await new ScriptedReplica({ user }).read(({ user }) => [new Proxy(user, { get })]);
  expect(result).toEqual([{ ...user, password: null }]);
});

it("gives a query no stored value through a descriptor or a callback", async () => {
  const replica = new ScriptedReplica({ row: { tags: ["a"], lines: [{ count: 1 }] } });
  const isSame = await replica.read(({ row }) => [
    Object.getOwnPropertyDescriptor(row, "tags")?.value === row.tags,
    Object.getOwnPropertyDescriptor(row.lines, 0)?.value === row.lines[0],
    row.tags.every((_tag, _at, all) => all === row.tags),
    row.lines.reduce((_is, line, at, all) => all === row.lines && line === all[at], false),
  ]);
  expect(isSame).toEqual([true, true, true, true]);
});
