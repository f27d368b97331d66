import { checkArgument, describeCause, withMethods } from "@octopii/common";

const signals = ["SIGTERM", "SIGINT"] as const;

/**
 * Closes a node on SIGTERM or SIGINT, and then ends the process with exit code 0. If closing fails,
 * it prints the error and kills the process. A second signal ends the process at once.
 * @param target - A node, or an object whose `close()` also stops the rest of the application.
 * @returns A function that removes the signal handlers.
 */
export function closeOnSignal(target: { close(): unknown }): () => void {
  checkArgument("closeOnSignal()", "target", target, withMethods("a node", "close"));
  const remove = (): void => {
    for (const signal of signals) process.off(signal, onSignal);
  };
  const onSignal = (): void => {
    remove();
    void closeAndExit(target);
  };
  for (const signal of signals) process.on(signal, onSignal);
  return remove;
}

async function closeAndExit(target: { close(): unknown }): Promise<void> {
  try {
    await target.close();
  } catch (error) {
    process.stderr.write(`Shutdown failed: ${describeCause(error)}\n`);
    // `process.exit()` joins the thread pool, so it would wait for a hung disk forever.
    process.kill(process.pid, "SIGKILL");
    // The first process of a container ignores its own signals.
    process.abort();
  }
  process.exit(0);
}
