import { Readable } from "node:stream";
import { restoreMachine } from "@octopii/raft/internal";
import { startCluster } from "@octopii/test-helpers/simulated-cluster";
import { describe, expect, it } from "vitest";
import type { Node, StateMachine } from "../../src/index.ts";
import { bytes, createTestNode } from "../support/nodes.ts";
import { getOutcome } from "../support/promises.ts";

/** Returns a valid snapshot until it has applied `validCommands` commands. */
function createMachine(snapshot: () => unknown, validCommands: number): StateMachine {
  let applied = 0;
  return {
    apply: () => Uint8Array.of(++applied),
    query: () => Uint8Array.of(applied),
    snapshot: () => (applied < validCommands ? [] : (snapshot() as Uint8Array[])),
    restore: async () => undefined,
  };
}

describe.each<[string, () => unknown, RegExp]>([
  ["bytes", () => bytes("state"), /returned a single Uint8Array\. Return \[bytes\]/],
  ["an empty Buffer", () => Buffer.alloc(0), /returned a single Buffer/],
  ["an empty string", () => "", /returned a string/],
  ["nothing", () => undefined, /returned undefined/],
  ["a promise of bytes", async () => bytes("state"), /returned a single Uint8Array/],
  ["a rejected promise", () => Promise.reject(new Error("late")), /late/],
  ["an object", () => ({ count: 1 }), /not iterable/],
  ["an invalid later chunk", () => [bytes("a"), "b"], /Each chunk of snapshot\(\) .* got string/],
  [
    "an async iterable that throws midway",
    async function* () {
      yield bytes("a");
      throw new Error("cursor closed");
    },
    /cursor closed/,
  ],
])("a snapshot() that returns %s", (_what, snapshot, message) => {
  it("fails the start", async () => {
    await expect(startCluster(() => createMachine(snapshot, 0))).rejects.toThrow(message);
  });

  it("fails a later snapshot and keeps the log", async () => {
    const { world, leader } = await startCluster(() => createMachine(snapshot, 1), {
      options: { trailingEntries: 0 },
    });
    const node = leader();
    await world.runUntilSettled(node.propose(bytes("x")));
    let error = (await world.runUntilSettled(getOutcome(node.snapshot()))) as Error;
    while (error.cause instanceof Error) error = error.cause;
    expect(error.message).toMatch(message);
    expect(node.status().snapshotIndex).toBe(1);
    expect(await world.runUntilSettled(node.logEntries(1))).toHaveLength(node.status().lastIndex);
    expect(await world.runUntilSettled(node.propose(bytes("x")))).toEqual(Uint8Array.of(2));
  });
});

it.each<[string, unknown]>([
  ["undefined", undefined],
  ["string", "text"],
  ["number", Promise.resolve(1)],
])("rejects a query if query() returns %s", async (type, result) => {
  const { world, leader } = await startCluster(() => ({
    apply: (command) => command,
    query: () => result as Uint8Array,
  }));
  expect(await world.runUntilSettled(getOutcome(leader().query(bytes("x"))))).toMatchObject({
    message: expect.stringContaining(`query() must be a Uint8Array, got ${type}`),
  });
});

it.each<[string, () => unknown, string]>([
  ["returns nothing", () => undefined, "got undefined"],
  ["returns a rejected promise", () => Promise.reject(new Error("late")), "late"],
  ["resolves with nothing", async () => undefined, "got undefined"],
  [
    "throws an object that has no string form",
    () => {
      throw Object.create(null);
    },
    "unknown error",
  ],
])("halts and takes no snapshot if apply() %s", async (_what, apply, reason) => {
  const { world, leader } = await startCluster(() => ({
    ...createMachine(() => [], 0),
    apply: apply as StateMachine["apply"],
  }));
  await world.runUntilSettled(getOutcome(leader().propose(bytes("x"))));
  await world.runUntilSettled(getOutcome(leader().snapshot()));
  expect(leader().status()).toMatchObject({
    halted: { reason: expect.stringContaining(reason) },
    snapshotIndex: 1,
  });
});

describe("restore()", () => {
  async function* readChunks(failure: Error): AsyncGenerator<Uint8Array> {
    yield bytes("a");
    throw failure;
  }
  async function drain(chunks: AsyncIterable<Uint8Array>): Promise<void> {
    for await (const _chunk of chunks);
  }

  it.each<[string, (chunks: AsyncIterable<Uint8Array>) => unknown]>([
    ["does not return its promise", (chunks) => void drain(chunks)],
    ["is synchronous", () => undefined],
    [
      "is a generator",
      async function* (chunks) {
        yield* chunks;
      },
    ],
  ])("fails the start if it %s", async (_what, restore) => {
    const machine = createMachine(() => [bytes("state")], 0);
    const { world, nodes } = await startCluster(() => ({ ...machine }));
    await world.runFor(100);
    await world.runUntilSettled((nodes[0] as Node).snapshot());
    world.process("n1").crash();
    const broken = { ...machine, restore } as StateMachine;
    const node = createTestNode(world.process("n1").restart(), 1, broken);
    await expect(world.runUntilSettled(node.start())).rejects.toThrow(
      "restore() must return a Promise",
    );
  });

  it("fails if it reads the chunks a second time", async () => {
    const restore: StateMachine["restore"] = (chunks) => drain(chunks).then(() => drain(chunks));
    const chunks = Readable.from([bytes("state")]);
    await expect(restoreMachine({ restore }, chunks)).rejects.toThrow("only once");
  });

  it("fails if it ignores an error from reading the snapshot", async () => {
    const failure = new Error("corrupt chunk");
    const restore: StateMachine["restore"] = (chunks) => drain(chunks).catch(() => undefined);
    await expect(restoreMachine({ restore }, readChunks(failure))).rejects.toBe(failure);
  });
});
