import Keyv from "keyv";
import { describe, expect, it } from "vitest";
import { KeyvStore } from "../src/keyv/index.js";
import { startSimulatedNode } from "./start-simulated-node.js";

describe("KeyvStore", () => {
  it("removes an entry at its ttl, unless it was set again without one", async () => {
    const { node, run, world } = await startSimulatedNode();
    const keyv = new Keyv(new KeyvStore(node), { throwOnErrors: true });
    await run(keyv.set("fraction", 1, 1_000.5));
    await run(keyv.set("negative", 1, -1));
    await run(keyv.set("century", 1, 100 * 365 * 86_400_000));
    await run(keyv.set("forever", 1, Number.MAX_SAFE_INTEGER));
    await run(keyv.set("again", 1, 1_000));
    await run(keyv.set("again", 2));
    await world.runFor(2_000);
    expect(await run(node.queries.countRows())).toBe(3);
    expect(await run(keyv.get(["century", "forever", "again"]))).toEqual([1, 1, 2]);
  });

  it("iterates and clears several pages and long keys, within its namespace", async () => {
    const { node, run } = await startSimulatedNode();
    const open = (namespace: string) =>
      new Keyv(new KeyvStore(node), { namespace, useKeyPrefix: false, throwOnErrors: true });
    const [keyv, other] = [open("a"), open("a:b")];
    const keys = Array.from({ length: 1_100 }, (_, index) => String(index));
    keys.push("k".repeat(5_000));
    await run(Promise.all([...keys.map((key) => keyv.set(key, key)), other.set("0", "other")]));
    const list = async () => {
      const entries = [];
      for await (const entry of keyv.iterator?.(undefined) ?? []) entries.push(entry);
      return entries;
    };
    expect((await run(list())).sort()).toEqual(keys.map((key) => [key, key]).sort());
    await run(keyv.clear());
    expect(await run(list())).toEqual([]);
    expect(await run(other.get("0"))).toBe("other");
  });
});
