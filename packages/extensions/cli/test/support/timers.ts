import { AsyncLocalStorage, createHook } from "node:async_hooks";

/**
 * Runs `work`, and counts the timers that it left behind and that would keep the process alive.
 * Test files share a process, so the other timers in it prove nothing.
 */
export async function countLeakedTimers(work: () => Promise<void>): Promise<number> {
  const context = new AsyncLocalStorage<true>();
  const timers = new Map<number, NodeJS.Timeout>();
  const hook = createHook({
    init(id, type, _trigger, resource) {
      if (type === "Timeout" && context.getStore()) timers.set(id, resource as NodeJS.Timeout);
    },
    destroy: (id) => void timers.delete(id),
  }).enable();
  try {
    await context.run(true, work);
    // Node.js reports destroyed resources in the next turn.
    await new Promise(setImmediate);
    return [...timers.values()].filter((timer) => timer.hasRef()).length;
  } finally {
    hook.disable();
    context.disable();
  }
}
