// In a runtime without `promiseHooks`, a named import would fail while the module loads, before
// the store can report that the runtime is unsupported.
import v8 from "node:v8";

/** Enough to reach the application's code from deep inside a library. */
const maxFrames = 40;
/**
 * The calls whose promises a handler cannot depend on:
 *
 * - A `console` method, or a diagnostics channel's `publish()`. Monitoring libraries create
 *   promises there to send logs, and both return nothing.
 * - The loading of a module, which happens once in a process. Node.js loads a class such as
 *   `Headers` at its first use, so only the handler that happened to be first would fail.
 */
const excusedFrames = [
  /^ +at (?:(?:\w+\.)?console\.\S+ |\S*publish \(node:diagnostics_channel:)/gm,
  /^ +at \S*compileForInternalLoader \(node:/gm,
  /^ +at wrapModuleLoad \(node:/gm,
];

/** The running handler. `origin` has the stack of its first promise. */
let running: { origin?: Error } | undefined;
/** The promises that handlers have created. Undefined while the hook is not installed. */
let created: Promise<unknown>[] | undefined;

function recordPromise(promise: Promise<unknown>): void {
  if (running === undefined) return;
  created?.push(promise);
  if (running.origin !== undefined) return;
  const origin = captureStack(recordPromise);
  if (!excusedFrames.some((frame) => isInsideHandler(origin, frame))) running.origin = origin;
}

/** The handler itself may have been called by a channel's subscriber, which excuses nothing. */
function isInsideHandler(origin: Error, frame: RegExp): boolean {
  const count = ({ stack }: Error): number => String(stack).match(frame)?.length ?? 0;
  return count(origin) > 0 && count(origin) > count(captureStack(forbidPromises));
}

/** Returns an error whose stack starts at the caller of the innermost call of `callee`. */
function captureStack(callee: (...args: never[]) => unknown): Error {
  const { stackTraceLimit } = Error;
  const error = new Error("The promise was created here");
  // Unlike an assignment, this does not throw under `--frozen-intrinsics`.
  Reflect.set(Error, "stackTraceLimit", maxFrames);
  Error.captureStackTrace(error, callee);
  Reflect.set(Error, "stackTraceLimit", stackTraceLimit);
  return error;
}

/**
 * Runs a handler, and fails it if it creates a promise. An async helper reports a failed check only
 * through its promise, so the handler has continued without that check. The error therefore
 * replaces whatever the handler returned or threw. Bun has no promise hooks, and detects nothing.
 *
 * V8's hook is installed only during the call, because it slows down every promise in the process.
 * @param createError - Receives the rest of a message that starts with the handler's name, and an
 *   error with the stack of the first promise. If null, `run` is not a handler; see
 *   {@link withPromiseHook}.
 */
export function forbidPromises<T>(
  run: () => T,
  createError: ((problem: string, cause: Error) => Error) | null,
): T {
  if (created === undefined && process.versions.bun !== undefined) return run();
  const removeHook = created === undefined ? v8.promiseHooks.onInit(recordPromise) : undefined;
  const promises = created ?? [];
  const outer = running;
  const call: { origin?: Error } = {};
  created = promises;
  running = createError === null ? undefined : call;
  let outcome: { result: T } | { error: unknown };
  try {
    outcome = { result: run() };
  } catch (error) {
    outcome = { error };
  }
  running = outer;
  if (removeHook !== undefined) {
    removeHook();
    created = undefined;
    // A handler's async code continues after its transaction has ended, and throws if it uses the
    // state. Catch those rejections, because an unhandled one would end the process.
    for (const promise of promises) promise.catch(() => undefined);
  }
  if (createError && call.origin) throw createError(describeProblem(call.origin), call.origin);
  if ("error" in outcome) throw outcome.error;
  return outcome.result;
}

/**
 * Installs one hook for all the handlers that `work` runs. A timeout of `node:vm` skips the cleanup
 * of {@link forbidPromises}, so call this outside the timeout, to clean up in its place.
 */
export const withPromiseHook = <T>(work: () => T): T => forbidPromises(work, null);

/** Names the code that created the promise and, if that is a library, the code that called it. */
function describeProblem(origin: Error): string {
  const frames = String(origin.stack)
    .split("\n")
    .map((line) => line.trim())
    .filter((line) => /:\d+\)?$/.test(line) && !/[ (]node:/.test(line));
  const [first = "at an unknown place"] = frames;
  const own = frames.find((frame) => !frame.includes("node_modules")) ?? first;
  const place = own === first ? first : `${own}, by a library ${first}`;
  const remedy = /node_modules[\\/]zod[\\/]/.test(first)
    ? "Zod creates one if a refinement or transform throws or is async. Make it report an issue synchronously."
    : "Make that code synchronous, or run it before or after the call.";
  return `must be synchronous, but it created a promise ${place}. ${remedy} To log, use console, pino or winston.`;
}
