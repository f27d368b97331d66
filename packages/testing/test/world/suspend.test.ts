import { expect, test } from "vitest";
import { createSimulation } from "../../src/index.js";

test("a machine that sleeps counts no time, and its timers wait for it; wall time goes on", async () => {
  const world = createSimulation({ seed: 1 });
  const process = world.process("n");
  const { clock, scheduler } = process;
  const wallStart = clock.wallTime();
  const rung: number[][] = [];
  const ring = (): void => void rung.push([clock.now(), clock.wallTime() - wallStart]);
  scheduler.setTimer(30, ring);
  await world.runFor(10);
  process.suspend();
  scheduler.setTimer(5, ring);
  await world.runFor(1_000);
  process.resume();
  await world.runFor(100);
  expect(rung).toEqual([
    [15, 1_015],
    [30, 1_030],
  ]);
});

test("a machine that loses power in its sleep has a clock that runs afterwards", async () => {
  const world = createSimulation({ seed: 1 });
  world.process("n").suspend();
  const { clock } = world.process("n").restart();
  await world.runFor(10);
  expect(clock.now()).toBe(10);
});
