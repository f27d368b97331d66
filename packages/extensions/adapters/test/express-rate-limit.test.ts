import { describe, expect, it } from "vitest";
import { RateLimitStore } from "../src/express-rate-limit/index.js";
import { startSimulatedNode } from "./start-simulated-node.js";

async function start() {
  const simulation = await startSimulatedNode();
  const store = new RateLimitStore(simulation.node, { prefix: "all" });
  store.init({ windowMs: 10_000 });
  return { ...simulation, store };
}

describe("RateLimitStore", () => {
  it("keeps the window of the first hit, and reports its end by the caller's clock", async () => {
    const { store, run, world } = await start();
    await run(store.increment("ip"));
    await world.runFor(6_000);
    await run(store.increment("ip"));
    await run(store.decrement("ip"));
    const before = Date.now();
    const { totalHits, resetTime } = await run(store.increment("ip"));
    expect(totalHits).toBe(2);
    expect(Number(resetTime)).toBeGreaterThan(before + 3_000);
    expect(Number(resetTime)).toBeLessThan(Date.now() + 5_000);
    await world.runFor(4_100);
    expect(await run(store.get("ip"))).toBeUndefined();
    expect(await run(store.increment("ip"))).toMatchObject({ totalHits: 1 });
  });

  it("neither counts below zero nor starts a window on decrement", async () => {
    const { store, run } = await start();
    await run(store.decrement("ip"));
    expect(await run(store.get("ip"))).toBeUndefined();
    await run(store.increment("ip"));
    await run(Promise.all([store.decrement("ip"), store.decrement("ip")]));
    expect(await run(store.get("ip"))).toMatchObject({ totalHits: 0 });
  });

  it("resets one key or one prefix", async () => {
    const { store, node, run } = await start();
    const login = new RateLimitStore(node, { prefix: "login" });
    await run(Promise.all([store.increment("a"), store.increment("b"), login.increment("a")]));
    await run(store.resetKey("a"));
    expect(await run(store.get("a"))).toBeUndefined();
    expect(await run(store.get("b"))).toMatchObject({ totalHits: 1 });
    await run(store.resetAll());
    expect(await run(store.get("b"))).toBeUndefined();
    expect(await run(login.get("a"))).toMatchObject({ totalHits: 1 });
  });

  it("counts long, empty, malformed and numeric keys separately", async () => {
    const { store, run } = await start();
    const long = "k".repeat(5_000);
    for (const key of [`${long}1`, `${long}2`, "", "\ud800", "\ud801", 7 as never])
      expect(await run(store.increment(key))).toMatchObject({ totalHits: 1 });
  });

  it("requires a prefix, so that two limiters do not share counters by default", async () => {
    const { node } = await start();
    expect(() => new RateLimitStore(node, undefined as never)).toThrow("options.prefix");
    expect(() => new RateLimitStore(node, {} as never)).toThrow("options.prefix");
  });

  it("rejects a malformed command", async () => {
    const { node, run } = await start();
    await expect(run(node.commands.adapterClear({} as never))).rejects.toMatchObject({
      code: "OCTOPII_INVALID_INPUT",
    });
  });
});
