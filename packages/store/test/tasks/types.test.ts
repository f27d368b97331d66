import { describe, expect, expectTypeOf, it } from "vitest";
import { z } from "zod";
import {
  type CommandContext,
  defineModule,
  defineStore,
  type Store,
  type TimerOptions,
} from "../../src/index.js";
import { startCluster } from "../support/cluster.js";

const aLength = z.string().transform((text) => text.length);

describe("schedule() and enqueue()", () => {
  it("accept only known names, with the inputs of schemas and included commands", () => {
    const base = defineModule({
      commands: { included: (_, flag: boolean) => flag },
      effects: { count: { input: aLength, run: (length) => length.toFixed() } },
    });
    const takeContext = (context: CommandContext<object>) => context.now;
    const store = defineStore({
      name: "typed",
      include: [base],
      commands: {
        plain(context, id: number) {
          expectTypeOf(context.schedule).parameters.toEqualTypeOf<
            | [TimerOptions, "plain", unknown?]
            | [TimerOptions, "checked", string]
            | [TimerOptions, "included", boolean]
          >();
          expectTypeOf(context.enqueue).parameters.toEqualTypeOf<
            ["send", unknown?] | ["count", string]
          >();
          return takeContext(context) + id;
        },
        checked: { input: aLength, run: (_, length) => length },
      },
      effects: { send: (to: string, { id }) => to + id },
    });
    expectTypeOf<Store<typeof store>["commands"]["checked"]>().returns.toEqualTypeOf<
      Promise<number>
    >();
  });

  it("know the names in a definition without schemas", () => {
    defineModule({
      commands: {
        first: ({ schedule }) => {
          expectTypeOf(schedule).parameter(1).toEqualTypeOf<"first" | "second">();
        },
        second: ({ enqueue }) => {
          expectTypeOf(enqueue).parameter(0).toEqualTypeOf<"send">();
        },
      },
      effects: { send: (to: string, { id }) => to + id },
    });
  });

  it("fail the calling command if an effect's schema rejects the payload", async () => {
    const lengths: number[] = [];
    const store = defineStore({
      name: "checked",
      commands: { send: ({ enqueue }, text: unknown) => enqueue("count", text as string) },
      effects: { count: { input: aLength, run: async (length) => lengths.push(length) } },
    });
    const { run, world, leader } = await startCluster(store);
    await expect(run(leader().commands.send(1))).rejects.toMatchObject({
      code: "OCTOPII_STORE_INVALID_INPUT",
      outcome: "failed",
    });
    await run(leader().commands.send("abc"));
    await world.runUntil(() => lengths.length > 0);
    expect(lengths).toEqual([3]);
  });
});
