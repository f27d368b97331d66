import {
  asClient,
  getSystem,
  members,
  startCluster,
} from "@octopii/test-helpers/simulated-cluster";
import { describe, expect, it, onTestFinished, vi } from "vitest";
import { createClient, defineStateMachine, Rejection } from "../../src/index.ts";
import { DeltaEncoder } from "../../src/machines/typed/delta-encoder.ts";

const megabyte = "x".repeat(1_000_000);
const repeat = (length: number, item: unknown) => Object.freeze(Array(length).fill(item));

/** Returns rows that count how many of them have been read. */
function createRows(length: number, picture: unknown) {
  const counter = { reads: 0 };
  const row = {
    get picture() {
      counter.reads++;
      return picture;
    },
  };
  return { rows: Array(length).fill(row), counter };
}

const define = (produce: () => unknown) =>
  defineStateMachine({
    name: "app",
    state: { value: null as unknown },
    commands: {
      store(state) {
        state.value = produce();
      },
      set(state, value: unknown) {
        state.value = value;
        return state.value;
      },
      produce,
      reject() {
        throw new Rejection("No.", { data: produce() });
      },
    },
    queries: { get: (state) => state.value },
  });

describe("an oversized change", () => {
  it.each([5_000, 50_000])("is refused without expanding %i shared rows", async (size) => {
    // The check for plain data lists the keys of an object at each visit.
    let visits = 0;
    const cell = new Proxy(Object.freeze({}), {
      ownKeys() {
        visits++;
        return [];
      },
    });
    const board = repeat(size, repeat(size, cell));
    const client = define(() => board).testClient();
    await expect(client.store()).rejects.toMatchObject({
      code: "OCTOPII_TOO_LARGE",
      message: expect.stringContaining("Split the change across several commands"),
    });
    expect(visits).toBeGreaterThan(0);
    expect(visits).toBeLessThan(20);
    expect(await client.get()).toBeNull();
  });

  it.each([
    ["dates", new Date(1_700_000_000_123), 1_400],
    ["early dates", new Date(0), 1_700],
    ["byte arrays", new Uint8Array(1), 2_100],
    ["NaN", Number.NaN, 1_400],
    ["integers", 300, 2_500],
    ["negative integers", -40, 3_000],
  ])("counts the bytes of %s, so that it never reaches the encoder", async (_kind, cell, size) => {
    const client = define(() => repeat(size, repeat(size, cell))).testClient();
    const encode = vi.spyOn(DeltaEncoder.prototype, "encode");
    onTestFinished(() => encode.mockRestore());
    await expect(client.store()).rejects.toThrow("exceeds maxEntryBytes");
    // The only entry is that of the failure, which has no schema and no delta.
    expect(encode.mock.calls.map(([body]) => (body as unknown[]).length)).toEqual([1]);
  });

  const createTree = (levels: number): unknown =>
    levels === 0 ? null : repeat(2, createTree(levels - 1));

  it("is refused in a command and a migration if it doubles at each of 100 levels", async () => {
    const tree = createTree(100);
    await expect(
      define(() => tree)
        .testClient()
        .store(),
    ).rejects.toThrow("exceeds maxEntryBytes");
    const { testClient } = defineStateMachine({
      name: "app",
      version: 2,
      migrations: { 2: { from: {}, run: () => ({ tree }) } },
      state: {},
      commands: {},
      queries: {},
    });
    expect(() => testClient({ version: 1, state: {} })).toThrow("exceeds maxEntryBytes");
  });

  it("leaves shared rows within the limit as separate values", async () => {
    const board = repeat(4, repeat(4, Object.freeze({ at: new Date(1), taken: false })));
    const client = defineStateMachine({
      name: "app",
      state: { board: [] as { at: Date; taken: boolean }[][] },
      commands: {
        create: (state) => void Object.assign(state, { board }),
        take: (state) => void Object.assign(state.board[3]?.[3] ?? {}, { taken: true }),
      },
      queries: { count: (state) => state.board.flat().filter(({ taken }) => taken).length },
    }).testClient();
    await client.create();
    await client.take();
    expect(await client.count()).toBe(1);
  });

  it("still checks the depth of a shared row at each place", async () => {
    const nest = (levels: number, item: unknown): unknown =>
      levels === 0 ? item : Object.freeze([nest(levels - 1, item)]);
    const row = nest(200, 0);
    const client = define(() => [row, row, row, nest(100, row)]).testClient();
    await expect(client.store()).rejects.toThrow("deeper than 250 levels");
  });
});

describe.each([
  ["text", megabyte],
  ["bytes", new Uint8Array(1_000_000)],
  ["keys", { [megabyte]: 0 }],
])("an oversized result of %s", (_kind, picture) => {
  it("fails a command, and is read only up to the limit", async () => {
    const { rows, counter } = createRows(10_000, picture);
    await expect(
      define(() => rows)
        .testClient()
        .produce(),
    ).rejects.toMatchObject({
      code: "OCTOPII_TOO_LARGE",
    });
    expect(counter.reads).toBe(17);
  });

  it("is left out of a rejection after one row", async () => {
    const { rows, counter } = createRows(10_000, picture);
    await expect(
      define(() => rows)
        .testClient()
        .reject(),
    ).rejects.toThrow("data was omitted");
    expect(counter.reads).toBe(1);
  });
});

it("limits the result of a client's query, but not that of a node's", async () => {
  let length = 10_000;
  const app = defineStateMachine({
    name: "app",
    state: {},
    commands: {},
    queries: { list: () => Array<string>(length).fill(megabyte) },
  });
  const options = { maxEntryBytes: 100_000 };
  const { run, world, leader } = await startCluster(app.create, { options });
  const addresses = members.map(({ address }) => address);
  const remote = createClient(
    { addresses },
    getSystem(world.process("client", { identity: asClient() })),
  );
  // Encoding these 10 GB would fail with another error.
  const refusal = {
    code: "OCTOPII_TOO_LARGE",
    outcome: "failed",
    message: expect.stringContaining("in pages"),
  };
  await expect(run(app.client(remote).list())).rejects.toMatchObject(refusal);
  await expect(run(app.live(remote, "list").next())).rejects.toMatchObject(refusal);
  length = 1;
  expect(await run(app.client(leader()).list())).toHaveLength(1);
  expect((await run(app.live(leader(), "list").next())).value).toHaveLength(1);
});

it.each<[string, (inner: unknown) => unknown]>([
  ["arrays", (inner) => [inner]],
  ["maps", (inner) => new Map([[0, inner]])],
])("takes and returns %s as deep as the state", async (_kind, wrap) => {
  let value: unknown = new Date(1);
  for (let level = 1; level < 250; level++) value = wrap(value);
  const client = define(() => null).testClient();
  expect(await client.set(value)).toEqual(value);
  expect(await client.get()).toEqual(value);
  await expect(client.set(wrap(value))).rejects.toThrow("deeper than 250 levels");
});
