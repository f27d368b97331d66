import { createSimulation } from "@octopii/testing";
import type { TransportContext } from "@octopii/transport-common";
import { expect, it, vi } from "vitest";
import { KeepAlive } from "../../src/session/keep-alive.ts";

it.each([
  [10, 9_000, 12_000],
  [2_990, 9_000, 12_000],
  [10, 10_000, 16_667],
])(
  "detects silence from %i ms on after between %i and %i ms",
  async (silentAtMs, idleTimeoutMs, maxMs) => {
    const world = createSimulation({ seed: 1 });
    const { clock, scheduler, random } = world.process("a");
    // Node.js truncates a delay, so three intervals can add up to less than the timeout.
    const setTimer = (ms: number, callback: () => void) =>
      scheduler.setTimer(Math.trunc(ms), callback);
    const context = { clock, scheduler: { setTimer }, random, config: { idleTimeoutMs } };
    const owner = { push: vi.fn(), onTimeout: vi.fn(), onInterval: vi.fn() };
    const keepAlive = new KeepAlive(context as unknown as TransportContext, owner);
    keepAlive.start();
    await world.runFor(silentAtMs);
    keepAlive.hasActivity = true;
    await world.runFor(idleTimeoutMs);
    expect(owner.onTimeout).not.toHaveBeenCalled();
    await world.runFor(maxMs - idleTimeoutMs);
    expect(owner.onTimeout).toHaveBeenCalledOnce();
  },
);
