import { expect, test } from "vitest";
import { getStack } from "../../../packages/testkit/simulator/src/oracles/violation.ts";
import { runWithLazyStacks } from "../lazy-stacks.ts";

const failed = (oracle: string) =>
  Promise.resolve({ failure: { oracle, message: getStack(new Error("planted")) } });

test("captures stacks only for a run that fails with an unexpected error", async () => {
  expect((await runWithLazyStacks(() => failed("liveness"))).failure.message).toBe(
    "Error: planted",
  );
  expect((await runWithLazyStacks(() => failed("error"))).failure.message).toContain(
    "lazy-stacks.test.ts",
  );
});

test("reports a failure that does not reproduce", async () => {
  let runs = 0;
  const result = await runWithLazyStacks(async () =>
    runs++ === 0 ? await failed("error") : { failure: null },
  );
  expect(result.failure?.oracle).toBe("error");
});
