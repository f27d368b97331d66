import { noopLogger } from "@octopii/common";
import { absent, applyDelta, describeInitial } from "@octopii/typed-state";
import { expect, it, onTestFinished, vi } from "vitest";
import { ScriptedReplica } from "../support/typed-replica.ts";

it("fails only the command of a batch that changes a built-in, and keeps other patches", async () => {
  onTestFinished(() => {
    for (const key of Object.keys(Object)) Reflect.deleteProperty(Object, key);
  });
  const patch = (key: string) => () => void Reflect.set(Object, key, true);
  let now = 0;
  const logger = { ...noopLogger, error: patch("byError"), warn: patch("byWarning") };
  const replica = new ScriptedReplica({}, { logger, clock: { now: () => now } });
  async function runBatch(...handlers: (() => unknown)[]): Promise<boolean[]> {
    const calls = replica.hooks.runBatch(() => handlers.map((one) => replica.write(one)));
    return (await Promise.allSettled(calls)).map(({ status }) => status === "fulfilled");
  }
  const fast = () => 0;
  const slow = () => (now += 500);
  expect(await runBatch(fast, patch("byHandler"), slow, fast)).toEqual([true, false, true, true]);
  patch("betweenBatches")();
  expect(await runBatch(fast)).toEqual([true]);
  expect(Object.keys(Object)).toEqual(["byError", "byWarning", "betweenBatches"]);
});

it("shows exactly the applied part of a batch, also after an interrupted read", async () => {
  const state = { counts: new Map(Array.from({ length: 100 }, (_, key) => [key, 0])), log: [-1] };
  const [leader, follower] = [new ScriptedReplica(state), new ScriptedReplica(state)];
  const tablePrototype = Object.getPrototypeOf(applyDelta(absent, describeInitial(state.counts)));
  const entries: Uint8Array[] = [];
  for (let key = 0; key < 80; key++)
    entries.push(await leader.execute(({ counts, log }) => void counts.set(key, log.unshift(key))));
  for (const count of [5, 1, 40, 20]) {
    for (const entry of entries.splice(0, count))
      for (const replica of [leader, follower]) await replica.apply(entry);
    const set = vi.spyOn(tablePrototype, "set").mockImplementationOnce(() => {
      set.mockRestore();
      throw new Error("Interrupted.");
    });
    expect(() => leader.digest).toThrow("Interrupted.");
    expect(leader.digest).toBe(follower.digest);
  }
});

it("finds each key of a large map whose pending version has it at another position", async () => {
  const map = new Map(Array.from({ length: 2_000 }, (_, at) => [`k${at}`, at]));
  const replica = new ScriptedReplica(map);
  const lookUp = (view: typeof map) => ["k1999", "k0", "new"].map((key) => view.get(key));
  for (const key of ["k1999", "k0"]) await replica.execute((view) => view.delete(key));
  await replica.execute((view) => void view.set("new", -1).set("k0", -2));
  for (let round = 0; round < 2; round++) {
    expect(await replica.read(lookUp)).toEqual([1_999, 0, undefined]);
    const pending = vi.fn(lookUp);
    await replica.execute(pending);
    expect(pending).toHaveReturnedWith([undefined, -2, -1]);
  }
});
