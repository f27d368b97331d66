import { checkArgument, checkOptions, describeCause, withMethods } from "@octopii/common";
import { printToStderr } from "@octopii/system";
import type { NodeEvents } from "../../monitoring/node-event-emitter.ts";
import { type DrainableServer, drainServer } from "./drain-server.ts";

interface Target {
  close(): unknown;
  readonly events?: NodeEvents;
  readonly cluster?: { readonly events: NodeEvents };
}

const signals = ["SIGTERM", "SIGINT", "SIGHUP"] as const;
/** A terminal, npm and a supervisor may each send a signal for one stop request. */
const signalDebounceMs = 500;

/** One entry for each call. The process exits only when all of them have closed. */
const registrations = new Set<{ readonly target: Target }>();
let signalledAt: number | null = null;
let isClosing = false;
let exitCode = 0;

/**
 * Closes a node on SIGTERM or SIGINT, and then ends the process with exit code 0. If the node stops
 * after a fatal error, it does the same with exit code 1, so that a supervisor restarts the
 * process. The targets of all calls close concurrently. SIGHUP no longer ends the process.
 *
 * If closing fails, it prints the error and kills the process. A signal more than 500 ms after the
 * first ends the process at once.
 * @param target - A node, or an object whose `close()` also stops the rest of the application. Give
 *   such an object the node's `events`, or it is not closed after a fatal error.
 * @param options - `server` is an HTTP server that uses the node. It stops listening first, and the
 *   node closes once each accepted request has been answered in full, or after 15 seconds. A
 *   response of type `text/event-stream` is not awaited, because it ends with the node. Responses
 *   that are still open then have 2 seconds. Those that are cut are logged, except event streams.
 * @returns A function that undoes this call.
 */
export function closeOnSignal(
  target: Target,
  options: { readonly server?: DrainableServer } = {},
): () => void {
  checkArgument("closeOnSignal()", "target", target, withMethods("a node", "close"));
  checkOptions("closeOnSignal()", options, {
    server: withMethods("an HTTP server", "close", "prependListener"),
  });
  const { server } = options;
  // A store's node exposes core's node, which emits `node:stopped`, as `cluster`.
  const events = target.cluster?.events ?? target.events;
  let hasStopped = false;
  const node = { close: () => target.close(), hasStopped: () => hasStopped };
  const registration = { target: server ? { close: drainServer(server, node) } : target };
  const onStopped = ({ error }: { readonly error: unknown }): void => {
    hasStopped = true;
    printToStderr(`Exiting because a node stopped: ${describeCause(error)}`);
    exitCode = 1;
    void closeAndExit();
  };
  events?.on("node:stopped", onStopped);
  if (registrations.size === 0) for (const signal of signals) process.on(signal, onSignal);
  registrations.add(registration);
  return () => {
    events?.off("node:stopped", onStopped);
    registrations.delete(registration);
    if (registrations.size === 0) for (const signal of signals) process.off(signal, onSignal);
  };
}

function onSignal(signal: NodeJS.Signals): void {
  // Ignore SIGHUP, which log rotation and certificate renewal hooks send. By default it would end
  // the process, and systemd would treat that as a clean exit and not restart it.
  if (signal === "SIGHUP") return;
  const now = performance.now();
  signalledAt ??= now;
  if (now - signalledAt > signalDebounceMs) killProcess(signal);
  void closeAndExit();
}

async function closeAndExit(): Promise<void> {
  if (isClosing) return;
  isClosing = true;
  let hasFailed = false;
  const close = async (target: Target): Promise<void> => {
    try {
      await target.close();
    } catch (error) {
      printToStderr(`Shutdown failed: ${describeCause(error)}`);
      hasFailed = true;
    }
  };
  await Promise.all([...registrations].map(({ target }) => close(target)));
  if (hasFailed) killProcess("SIGKILL");
  process.exit(exitCode);
}

/** `process.exit()` joins the thread pool, so it would wait for a hung disk forever. */
function killProcess(signal: NodeJS.Signals): never {
  process.removeAllListeners(signal);
  process.kill(process.pid, signal);
  // Reached only as PID 1 of a container, which ignores the signals that it sends to itself.
  process.abort();
}
