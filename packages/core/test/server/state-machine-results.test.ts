import { prepareWalrus } from "@octopii/walrus";
import { beforeAll, describe, expect, it } from "vitest";
import type { StateMachine } from "../../src/index.js";
import { bytes, startCluster } from "../support/cluster.js";
import { getOutcome } from "../support/promises.js";

beforeAll(() => prepareWalrus());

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
  ["a promise", async () => [bytes("state")], /returned a Promise/],
  ["a rejected promise", () => Promise.reject(new Error("late")), /returned a Promise/],
  ["an object", () => ({ count: 1 }), /not iterable/],
  ["an invalid later chunk", () => [bytes("a"), "b"], /Each chunk of snapshot\(\) .* got string/],
])("a snapshot() that returns %s", (_what, snapshot, message) => {
  it("fails the start", async () => {
    await expect(startCluster(1, () => createMachine(snapshot, 0))).rejects.toThrow(message);
  });

  it("fails a later snapshot and keeps the log", async () => {
    const { world, leader } = await startCluster(1, () => createMachine(snapshot, 1), {
      trailingEntries: 0,
    });
    const node = leader();
    await world.runUntilSettled(node.propose(bytes("x")));
    let error = (await world.runUntilSettled(getOutcome(node.snapshot()))) as Error;
    while (error.cause instanceof Error) error = error.cause;
    expect(error.message).toMatch(message);
    expect(node.status().snapshotIndex).toBe(0);
    expect(await world.runUntilSettled(node.logEntries(1))).toHaveLength(node.status().lastIndex);
    expect(await world.runUntilSettled(node.propose(bytes("x")))).toEqual(Uint8Array.of(2));
  });
});

it.each<[string, unknown]>([
  ["undefined", undefined],
  ["string", "text"],
  ["a Promise", Promise.resolve(bytes("later"))],
])("rejects a query if query() returns %s", async (type, result) => {
  const { world, leader } = await startCluster(1, () => ({
    apply: (command) => command,
    query: () => result as Uint8Array,
  }));
  expect(await world.runUntilSettled(getOutcome(leader().query(bytes("x"))))).toMatchObject({
    message: expect.stringContaining(`query() must be a Uint8Array, got ${type}`),
  });
});
