import { shareAcrossCopies } from "@octopii/common";

/** All hooks share one listener, because Node.js warns about more than ten. */
const exitHooks = /* @__PURE__ */ shareAcrossCopies("exitHooks.v1", () => {
  const hooks = new Set<() => void>();
  const listener = (): void => {
    for (const hook of [...hooks].reverse()) hook();
  };
  return { hooks, listener };
});

/**
 * Calls `hook` when this thread exits, unless a signal kills it. The newest hook runs first.
 * @param hook - Must be synchronous, and must not throw.
 * @returns A function that undoes this call.
 */
export function onExit(hook: () => void): () => void {
  const { hooks, listener } = exitHooks;
  if (hooks.size === 0) process.on("exit", listener);
  hooks.add(hook);
  return () => {
    hooks.delete(hook);
    if (hooks.size === 0) process.off("exit", listener);
  };
}
