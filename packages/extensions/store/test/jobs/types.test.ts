import { startCluster } from "@octopii/test-helpers/simulated-store-cluster";
import { expect, expectTypeOf, it } from "vitest";
import { z } from "zod";
import type { EnqueueOptions } from "../../src/definition/jobs.ts";
import type { TimerOptions } from "../../src/definition/timers.ts";
import { type CommandContext, defineModule, defineStore } from "../../src/index.ts";

const aLength = z.string().transform((text) => text.length);

it("types the names and inputs of timers and jobs, and the context and result of a job", async () => {
  const base = defineModule({
    commands: { included: (_, flag: boolean) => flag },
    jobs: { count: { input: aLength, run: (length) => length.toFixed() } },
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
          | ["send", unknown?, (EnqueueOptions | undefined)?]
          | ["limited", unknown?, (EnqueueOptions | undefined)?]
          | ["count", string, (EnqueueOptions | undefined)?]
        >();
        return takeContext(context) + id;
      },
      checked: { input: aLength, run: (_, length) => length },
    },
    queries: { greet: (_, name: string) => `Hello ${name}` },
    jobs: {
      async send(to: string, { commands, queries, complete }) {
        expectTypeOf(commands.included).returns.toEqualTypeOf<Promise<boolean>>();
        expectTypeOf(complete.checked).parameter(0).toEqualTypeOf<string>();
        return queries.greet(to);
      },
      limited: { concurrency: 1, run: (id: number, { complete }) => complete.plain(id) },
    },
  });
  const { run, follower } = await startCluster(store);
  const { jobs } = follower();
  expectTypeOf(jobs.enqueue<"limited">)
    .parameter(1)
    .toEqualTypeOf<number>();
  const greeting = await run(jobs.wait(await run(jobs.enqueue("send", "Ada"))));
  const length = await run(jobs.wait(await run(jobs.enqueue("count", "abc"))));
  expectTypeOf([greeting, length]).toEqualTypeOf<string[]>();
  expect([greeting, length]).toEqual(["Hello Ada", "3"]);
});
