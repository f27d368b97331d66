import { type Context, createContext, Script } from "node:vm";

const script = new Script("run()");
let context: Context | undefined;

/**
 * Runs synchronous code, and throws if it calls `process.exit()` or has not returned after
 * `timeoutMs`. The timeout skips its `finally` blocks. Each call starts a watchdog thread.
 */
export function runContained(run: () => unknown, timeoutMs: number): unknown {
  const { exit } = process;
  context ??= createContext();
  context.run = run;
  process.exit = () => {
    throw new Error("It called process.exit()");
  };
  try {
    return script.runInContext(context, { timeout: timeoutMs, displayErrors: false });
  } finally {
    process.exit = exit;
    context.run = undefined;
  }
}
