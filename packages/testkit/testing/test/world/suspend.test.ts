import { expect, test } from "vitest";
import { createSimulation } from "../../src/index.ts";

test("stops the monotonic clock and timers, but not wall time, while suspended", async () => {
  const world = createSimulation({ seed: 1 });
  const process = world.process("n");
  const { clock, scheduler } = process;
  const wallStart = clock.wallTime();
  const fired: number[][] = [];
  const recordTime = (): void => void fired.push([clock.now(), clock.wallTime() - wallStart]);
  scheduler.setTimer(30, recordTime);
  await world.runFor(10);
  process.suspend();
  scheduler.setTimer(5, recordTime);
  await world.runFor(1_000);
  process.resume();
  await world.runFor(100);
  expect(fired).toEqual([
    [15, 1_015],
    [30, 1_030],
  ]);
});

test("restarts the clock after a suspended machine crashes", async () => {
  const world = createSimulation({ seed: 1 });
  world.process("n").suspend();
  const { clock } = world.process("n").restart();
  await world.runFor(10);
  expect(clock.now()).toBe(10);
});
