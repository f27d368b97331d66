import { createNetworkFaults } from "@octopii/core";
import { startCluster } from "@octopii/test-helpers/simulated-store-cluster";
import { describe, expect, expectTypeOf, it, vi } from "vitest";
import { z } from "zod";
import { defineModule, defineStore, type Store, table } from "../src/index.ts";

const base = defineModule({
  tables: { values: table<number, [string, number]>() },
  queries: { read: ({ db }) => db.values.get(["a", 1]) ?? 0 },
});

const register = defineStore({
  name: "register",
  include: [base],
  commands: { write: ({ db }, value: number) => db.values.set(["a", 1], value) },
  queries: {
    length: { input: z.string().transform((text) => text.length), run: (_, length) => length },
  },
});

describe("queries", () => {
  it("on a partitioned leader are stale only on request, and never see its overlay", async () => {
    const faults = [1, 2, 3].map(() => createNetworkFaults());
    const { run, world, leader, nodes } = await startCluster(register, {
      dependencies: (id) => ({
        faults: faults[id - 1] as (typeof faults)[number],
      }),
    });
    const old = leader();
    await run(old.commands.write(1));
    faults[old.cluster.id - 1]?.partition();
    const uncommitted = old.commands.write(2, { timeoutMs: 50 }).catch((error: unknown) => error);
    const read = old.queries.read(undefined, { timeoutMs: 500 }).catch((error: unknown) => error);
    await world.runFor(10);
    expect(await run(old.queries.read(undefined, { consistency: "stale" }))).toBe(1);
    expect(await run(uncommitted)).toMatchObject({ outcome: "unknown" });
    expect(await run(read)).toBeInstanceOf(Error);
    await world.runUntil(() => nodes.some((node) => node !== old && node.isExecuting));
    expect(await run(leader().queries.read())).toBe(1);
  });

  it("share one read barrier per turn", async () => {
    const { run, follower } = await startCluster(register);
    const node = follower();
    const barrier = vi.spyOn(node.cluster, "query");
    const lengths = await run(Promise.all(["a", "bb"].map((text) => node.queries.length(text))));
    expect([lengths, barrier.mock.calls.length]).toEqual([[1, 2], 1]);
  });

  it("finish if the node closes while they wait, and fail with CLOSED afterwards", async () => {
    const { run, follower } = await startCluster(register);
    const node = follower();
    const read = () =>
      [undefined, { consistency: "stale" } as const].map((options) =>
        node.queries.read(undefined, options).catch((error: unknown) => error),
      );
    const pending = read();
    await run(node.close());
    expect(await run(Promise.all(pending))).toEqual([0, 0]);
    expect(await run(Promise.all(read()))).toMatchObject(
      Array(2).fill({ code: "OCTOPII_CLOSED", outcome: "failed" }),
    );
  });

  it("get their types from the definition's type alone", () => {
    type Client = Store<typeof register>;
    expectTypeOf<keyof Client["queries"]>().toEqualTypeOf<"read" | "length">();
    expectTypeOf<Client["queries"]["length"]>().parameter(0).toEqualTypeOf<string>();
    expectTypeOf<Client["queries"]["length"]>().returns.toEqualTypeOf<Promise<number>>();
    expectTypeOf<Client["commands"]["write"]>().parameter(0).toEqualTypeOf<number>();
  });
});
