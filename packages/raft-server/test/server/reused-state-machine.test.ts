import { expect, it } from "vitest";
import { createCluster, createCounter } from "./cluster.ts";

it("refuses the state machine of another server", async () => {
  const { start } = createCluster();
  const counter = createCounter();
  await start(1, {}, {}, counter);
  await expect(start(2, {}, {}, counter)).rejects.toThrow("already used this stateMachine");
});

it("accepts a state machine that resumes only from the same server", async () => {
  const { start } = createCluster();
  const counter = { ...createCounter(), resume: () => null };
  await start(1, {}, {}, counter);
  await start(1, {}, {}, counter);
  await expect(start(2, {}, {}, counter)).rejects.toThrow("already used this stateMachine");
});
