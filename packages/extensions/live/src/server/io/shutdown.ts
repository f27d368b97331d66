const signals = ["SIGTERM", "SIGINT"] as const;
const streams = new Set<() => void>();
let state: "unwatched" | "running" | "stopping" = "unwatched";

/**
 * Calls `end` when the process receives a signal to stop, or at once if it already has. An HTTP
 * server such as that of Next.js waits for open responses, and has no hook to end them.
 * @returns A function that undoes this call.
 */
export function onShutdown(end: () => void): () => void {
  if (state === "unwatched") {
    state = "running";
    // `openStore` must not mistake this listener for an application that handles the signal.
    Object.assign(onSignal, { [Symbol.for("octopii.passiveSignalListener")]: true });
    // Run first, so that `onSignal` still counts the listeners that were added with `once`.
    for (const signal of signals) process.prependListener(signal, onSignal);
  }
  if (state === "stopping") end();
  else streams.add(end);
  return () => streams.delete(end);
}

function onSignal(received: NodeJS.Signals): void {
  state = "stopping";
  for (const signal of signals) process.off(signal, onSignal);
  for (const end of streams) end();
  // A listener disables the default action, which ends the process.
  if (process.listenerCount(received) === 0) process.kill(process.pid, received);
}
