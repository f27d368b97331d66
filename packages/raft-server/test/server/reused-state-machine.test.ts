import { expect, it } from "vitest";
import { createCluster, createCounter } from "./cluster.js";

it("refuses the state machine of another server", async () => {
  const { start } = createCluster();
  const counter = createCounter();
  await start(1, {}, {}, counter);
  await expect(start(2, {}, {}, counter)).rejects.toThrow("already used this stateMachine");
});
