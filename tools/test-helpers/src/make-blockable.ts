import type { World } from "../../../packages/testkit/testing/src/index.ts";

/** Returns a function that advances a process's clock, and pauses it until the world catches up. */
export function makeBlockable(world: World, name: string): (ms: number) => void {
  const process = world.process(name);
  const { scheduler } = world.process("blocker");
  const now = process.clock.now.bind(process.clock);
  let blockedUntil = 0;
  let timer: { cancel(): void } | undefined;
  process.clock.now = () => Math.max(now(), blockedUntil);
  return (ms) => {
    if (ms === 0) return;
    blockedUntil = process.clock.now() + ms;
    process.pause();
    timer?.cancel();
    timer = scheduler.setTimer(blockedUntil - now(), () => process.resume());
  };
}
