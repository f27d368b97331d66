import { describe, expect, test } from "vitest";
import { createSimulation, type SimulatedProcess, type World } from "../../src/index.ts";

function begin(): { world: World; process: SimulatedProcess } {
  const world = createSimulation({ seed: 1 });
  return { world, process: world.process("p") };
}

describe("runUntilIdle", () => {
  test("does not fire the timer of a paused process before it is due", async () => {
    const { world, process } = begin();
    const fired: number[] = [];
    process.scheduler.setTimer(4_000, () => fired.push(world.now()));
    process.pause();
    await world.runUntilIdle();
    process.resume();
    await world.runUntilIdle();
    expect(fired).toEqual([4_000]);
  });

  test("ignores cancelled timers and timers of dead processes", async () => {
    const { world, process } = begin();
    process.scheduler.setTimer(30_000, () => undefined).cancel();
    world.process("q").scheduler.setTimer(30_000, () => undefined);
    world.process("q").crash();
    await expect(world.runUntilIdle({ withinMs: 1_000 })).resolves.toBeUndefined();
  });
});

test("never settles listen in a dead process", async () => {
  const { world, process } = begin();
  const { transport } = process;
  process.crash();
  const listening = transport.listen({ address: "p:1", onConnection: () => undefined });
  await expect(world.runUntilSettled(listening)).rejects.toMatchObject({
    code: "OCTOPII_TESTING_STALLED",
  });
});

test("includes fractional details in the trace hash", () => {
  const [one, other] = [0.25, 0.75].map((detail) => {
    const { world } = begin();
    world.note("p", "share", detail);
    return world.traceHash();
  });
  expect(one).not.toBe(other);
});

describe("planned disk faults", () => {
  test("matches normalised paths by whole components", async () => {
    const { world, process } = begin();
    const create = (path: string) =>
      world.runUntilSettled(process.fileSystem.open(path, { mode: "create" }));
    await world.runUntilSettled(process.fileSystem.makeDirectory("data"));
    process.disk.failNext("open", { code: "EIO", path: "./data" });
    await create("database");
    await expect(create("data/f")).rejects.toMatchObject({ code: "EIO" });
  });

  test("never triggers when times is 0", async () => {
    const { world, process } = begin();
    process.disk.failNext("open", { code: "EIO", times: 0 });
    await expect(
      world.runUntilSettled(process.fileSystem.open("f", { mode: "create" })),
    ).resolves.toBeDefined();
  });
});

test("a turn that pauses its process each time does not starve the other turns", async () => {
  const { world, process } = begin();
  const turns: string[] = [];
  const repeat = (name: string): void =>
    process.scheduler.nextTurn(() => {
      turns.push(name);
      repeat(name);
      if (name === "pausing") process.pause();
    });
  repeat("pausing");
  repeat("other");
  for (let round = 0; round < 50; round++) {
    await world.runFor(1);
    process.resume();
  }
  expect(turns.length).toBeGreaterThan(50);
  expect(turns.join()).not.toContain("pausing,pausing,pausing");
});
