import { expect, test } from "vitest";
import { sparingStacks } from "../../src/adapters/sparing-stacks.js";
import { stackOf } from "../../src/oracles/violation.js";

const failed = (oracle: string) =>
  Promise.resolve({ failure: { oracle, message: stackOf(new Error("planted")) } });

test("only a run that fails for an unexpected error captures stacks", async () => {
  expect((await sparingStacks(() => failed("liveness"))).failure.message).toBe("Error: planted");
  expect((await sparingStacks(() => failed("error"))).failure.message).toContain(
    "sparing-stacks.test.ts",
  );
});

test("a failure that does not come again is reported", async () => {
  let runs = 0;
  const result = await sparingStacks(async () =>
    runs++ === 0 ? await failed("error") : { failure: null },
  );
  expect(result.failure?.oracle).toBe("error");
});
