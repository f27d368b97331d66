import * as core from "@octopii/core";
import { startCluster } from "@octopii/test-helpers/simulated-store-cluster";
import { expect, expectTypeOf, it } from "vitest";
import { defineStore, isRejection, Rejection, StoreRejection, table } from "../src/index.ts";

const data = { left: 0 };
const refuse = (code: string): Rejection => new Rejection("No.", { code, data });
const shop = defineStore({
  name: "shop",
  tables: { rows: table<number>() },
  commands: {
    throws({ db }, code: string) {
      db.rows.set("thrown", 1);
      throw refuse(code);
    },
    returns({ db }, code: string) {
      db.rows.set("returned", 1);
      return code === "" ? 1 : refuse(code);
    },
  },
  queries: {
    keys: ({ db }) => db.rows.keys(),
    refuses(_context, code: string) {
      throw refuse(code);
    },
  },
});

it("exports the Rejection and the isRejection of core", () => {
  expect(Rejection).toBe(core.Rejection);
  expect(isRejection).toBe(core.isRejection);
});

it.each(["SOLD_OUT", "OCTOPII_UNAVAILABLE"])("refuses with a Rejection of %s", async (code) => {
  const { run, leader, follower } = await startCluster(shop);
  for (const { commands, queries, live } of [leader(), follower()]) {
    expectTypeOf(commands.returns).returns.resolves.toEqualTypeOf<1>();
    const follow = (input: string) => live.refuses(input).next();
    for (const call of [commands.throws, commands.returns, queries.refuses, follow]) {
      const error = await run<unknown>(call(code).catch((thrown: unknown) => thrown));
      expect(isRejection(error, code)).toBe(true);
      expect(error).toBeInstanceOf(StoreRejection);
      expect(error).toMatchObject({ message: "No.", data, outcome: "failed" });
    }
    expect(await run(queries.keys())).toEqual([]);
  }
});
