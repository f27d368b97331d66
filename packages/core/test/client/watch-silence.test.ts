import type { Connection } from "@octopii/interfaces";
import { createSimulation } from "@octopii/testing";
import { expect, it } from "vitest";
import { watchSilence } from "../../src/client/watch-silence.js";

it("reports silence only after a large response has stopped arriving", async () => {
  const world = createSimulation({ seed: 1 });
  const startedAt = world.now();
  const stats = () => ({ bytesReceived: 100 * Math.min(world.now() - startedAt, 5_000) });
  let calls = 0;
  watchSilence(world.process("client").scheduler, { stats } as Connection, 2_000, () => calls++);
  await world.runFor(5_500);
  expect(calls).toBe(0);
  await world.runFor(5_000);
  expect(calls).toBe(1);
});
