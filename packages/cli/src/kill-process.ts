/**
 * Ends this process with `signal`. `process.exit()` joins the thread pool, so it would wait for a
 * hung disk forever.
 */
export function killProcess(signal: NodeJS.Signals): never {
  process.removeAllListeners(signal);
  process.kill(process.pid, signal);
  // The first process of a container ignores its own signals.
  process.abort();
}
