import { CoreError } from "@octopii/core";
import { World } from "@octopii/testing";
import { describe, expect, it } from "vitest";
import { type Batch, type BatchResponse, pack } from "../../src/execution/requests/batch.ts";
import { encodeError } from "../../src/execution/requests/wire-error.ts";
import { StoreError } from "../../src/index.ts";
import { Batcher } from "../../src/remote/client/batcher.ts";
import { fromReply, toErrorReply } from "../../src/remote/rpc/protocol.ts";

const refusal = new StoreError("OCTOPII_BUSY", "The queue is full.", {
  details: { reason: "overloaded" },
});
const lost = new CoreError("OCTOPII_UNAVAILABLE", "Disconnected.", { outcome: "unknown" });
const refused = { code: "OCTOPII_BUSY", outcome: "failed" };

/** Creates a batcher whose attempts the test settles. */
function setUp(kind: ConstructorParameters<typeof Batcher>[1] = "commands") {
  const world = new World({ seed: 1 });
  const attempts: { batch: Batch; respond(count?: number): void; fail(error: Error): void }[] = [];
  const send = (batch: Batch) =>
    new Promise<BatchResponse>((resolve, fail) => {
      const respond = (count?: number) =>
        resolve({ time: batch.time, results: batch.calls.slice(0, count).map(() => 1) });
      attempts.push({ batch, respond, fail });
    });
  const batcher = new Batcher(send, kind, 2 ** 24, world.process("caller"));
  const settled: unknown[] = [];
  const add = (input: Uint8Array | null = null) =>
    batcher.add(["work", input], 10_000, undefined).catch((error: unknown) => error);
  const call = () => void add().then((result) => settled.push(result));
  /** Fails an attempt, or responds to it, and lets time pass. */
  const settle = (index: number, error: Error | null, ms: number) => {
    if (error === null) attempts[index]?.respond();
    else attempts[index]?.fail(error);
    return world.runFor(ms);
  };
  return { world, batcher, attempts, settled, add, call, settle };
}

describe("the leader's refusal", () => {
  it.each(["commands", "queries"] as const)("ends %s", async (kind) => {
    const { world, attempts, settled, call, settle } = setUp(kind);
    call();
    await world.runFor(10);
    await settle(0, refusal, 500);
    expect(settled).toMatchObject([refused]);
    expect(attempts).toHaveLength(1);
  });

  it.each([
    ["for the store's own commands", "ownCommands", [refusal]],
    ["after an attempt that may have run", "commands", [lost, refusal]],
    ["if it is a lower layer's limit", "commands", [new CoreError("OCTOPII_BUSY", "Full.")]],
  ] as const)("is retried %s", async (_, kind, errors) => {
    const { world, settled, call, settle } = setUp(kind);
    call();
    await world.runFor(10);
    for (const [index, error] of [...errors, null].entries()) await settle(index, error, 100);
    expect(settled).toEqual([1]);
  });

  it.each([
    ["fails the rest of a batch", "commands", [1, refused, refused]],
    ["is retried for the store's own commands", "ownCommands", [1, 1, 1]],
  ] as const)("as the last result %s", async (_, kind, expected) => {
    const world = new World({ seed: 1 });
    const error = new StoreError("OCTOPII_BUSY", "Full.", { details: { reason: "overloaded" } });
    const send = async ({ time, calls }: Batch): Promise<BatchResponse> => ({
      time,
      results: calls.length === 3 ? [1, [encodeError(error)]] : calls.map(() => 1),
    });
    const batcher = new Batcher(send, kind, 2 ** 24, world.process("caller"));
    const add = () => batcher.add(["work", null], 10_000, undefined).catch((cause) => cause);
    expect(await world.runUntilSettled(Promise.all([add(), add(), add()]))).toMatchObject(expected);
  });

  it("is a reply, on which a client does not change its member", () => {
    expect(() => fromReply(toErrorReply(refusal))).toThrow(expect.objectContaining(refused));
  });

  it("reaches all the calls that wait behind the batches in flight", async () => {
    const { world, attempts, settled, call, settle } = setUp();
    for (let i = 0; i < 600; i++) {
      call();
      await world.runFor(1);
    }
    expect(attempts).toHaveLength(512);
    await settle(0, null, 1);
    await settle(512, refusal, 500);
    expect(settled).toMatchObject([1, ...Array(88).fill(refused)]);
  });
});

it("yields before it refuses a call at its own limit, and recovers", async () => {
  const { world, batcher, add, call, settled, settle } = setUp();
  const large = new Uint8Array(2 ** 24);
  for (let i = 0; i < 16; i++) void add(large);
  call();
  await world.runFor(10);
  expect(settled).toEqual([]);
  await world.runFor(50);
  expect(settled).toMatchObject([refused]);
  await settle(0, null, 1);
  const [accepted, excess] = [add(large), add(large)];
  batcher.close();
  expect(await accepted).toMatchObject({ code: "OCTOPII_CLOSED" });
  expect(await excess).toMatchObject({ code: "OCTOPII_CLOSED" });
});

it.each([
  ["splits queries with large results", "queries", 2_500, [32, 32]],
  ["keeps queries with small results together", "queries", 256, [64]],
  ["keeps commands together", "commands", 2_500, [64]],
] as const)("%s", async (_, kind, resultBytes, expected) => {
  const world = new World({ seed: 1 });
  const sizes: number[] = [];
  const send = async ({ time, calls }: Batch): Promise<BatchResponse> => {
    sizes.push(calls.length);
    return { time, results: calls.map(() => pack(new Uint8Array(resultBytes), "The result")) };
  };
  const batcher = new Batcher(send, kind, 2 ** 24, world.process("caller"));
  const add = () => batcher.add(["work", null], 10_000, undefined);
  await world.runUntilSettled(add());
  await world.runUntilSettled(Promise.all(Array.from({ length: 64 }, add)));
  expect(sizes).toEqual([1, ...expected]);
});

describe("a batch without a response", () => {
  async function hedge(kind?: "queries") {
    const context = setUp(kind);
    context.call();
    context.call();
    await context.world.runFor(1_990);
    expect(context.attempts).toHaveLength(1);
    await context.world.runFor(20);
    const [first, second] = context.attempts;
    expect(second?.batch).toEqual({ ...first?.batch, isSuspect: true });
    return context;
  }

  it.each([0, 1])("takes the response to attempt %i if the other is refused", async (index) => {
    const { attempts, settled, settle } = await hedge();
    await settle(1 - index, refusal, 1_000);
    expect(settled).toEqual([]);
    await settle(index, null, 1);
    expect(settled).toEqual([1, 1]);
    expect(new Set(attempts.map(({ batch }) => batch.id)).size).toBe(1);
  });

  it("has failed once every attempt is refused", async () => {
    const { settled, settle } = await hedge();
    await settle(0, refusal, 10);
    await settle(1, refusal, 10);
    expect(settled).toMatchObject([refused, refused]);
  });

  it("has an unknown outcome while one attempt is not refused", async () => {
    const { settled, settle } = await hedge();
    for (let index = 1; settled.length === 0; index++) await settle(index, refusal, 260);
    expect(settled[0]).toMatchObject({ code: "OCTOPII_TIMEOUT", outcome: "unknown" });
  });

  it.each([
    [0, undefined],
    [1, true],
  ])("after a partial response to attempt %i, has a rest with isSuspect %s", async (index, is) => {
    const { world, attempts } = await hedge();
    attempts[index]?.respond(1);
    await world.runFor(1);
    expect(attempts[2]?.batch.calls).toHaveLength(1);
    expect(attempts[2]?.batch.isSuspect).toBe(is);
  });

  it("is sent at most twice if it has queries", async () => {
    const { attempts, settled, settle } = await hedge("queries");
    await settle(1, lost, 6_000);
    await settle(0, lost, 1);
    expect(settled[0]).toMatchObject({ code: "OCTOPII_UNAVAILABLE", outcome: "failed" });
    expect(attempts).toHaveLength(2);
  });

  it("is not repeated while earlier queries get responses", async () => {
    const { world, attempts, call, settle } = setUp("queries");
    for (let i = 0; i < 20; i++) {
      call();
      await world.runFor(1);
    }
    for (let i = 0; i < 10; i++) await settle(i, null, 500);
    expect(attempts).toHaveLength(20);
    // Later queries overtake the one that is now the oldest.
    for (let i = 11; i < 16; i++) await settle(i, null, 500);
    expect(attempts.slice(20).map(({ batch }) => batch.id)).toContain(attempts[10]?.batch.id);
  });
});
