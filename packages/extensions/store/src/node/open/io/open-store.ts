import { constants } from "node:os";
import { shareAcrossCopies } from "@octopii/common";
import type { StoreDefinition } from "../../../definition/definition.ts";
import type { OpenedStore } from "../../../definition/opened-store.ts";
import { checkNodeArguments } from "../../check-arguments.ts";
import type { StartOptions } from "../../start-node.ts";
import type { StoreNodeDependencies } from "../../store-node.ts";
import { Bundles } from "./bundles.ts";
import type { Application } from "./candidate.ts";
import { SharedStore } from "./shared-store.ts";

const signals = ["SIGTERM", "SIGINT"] as const;
/** Marks the listeners of `@octopii/live`, which only end streams and leave the exit to others. */
const passiveListener = Symbol.for("octopii.passiveSignalListener");
const stores = new Map<string, Bundles>();
/** The stores that have been used and not closed. The process has listeners while there are any. */
const started = new Set<SharedStore>();

/**
 * Returns a store that reaches its node on first use. Call it at the top level of a module, with
 * the arguments of `startNode`.
 *
 * - Calls with the same store name and `directory` share one store, also across bundles. Unless
 *   `NODE_ENV` is `production`, a new definition replaces the running one, as hot reload needs.
 * - If another process runs the node, calls go there and run its handlers. In production, only a
 *   process that has called `start()` or `startAlone()` runs the node. In development, any may.
 * - It closes when the process has nothing else to do, and on SIGTERM or SIGINT. If the application
 *   handles the signal, only workers, watches and live queries end.
 *
 * If the node cannot start, calls reject with the error of `startNode`.
 *
 * Once a production server has used a directory, a process in development runs its node only if its
 * user owns the files.
 */
export function openStore<D extends StoreDefinition>(
  definition: D,
  options: StartOptions = {},
  dependencies: StoreNodeDependencies = {},
): OpenedStore<D> {
  checkNodeArguments("openStore()", definition, options, dependencies);
  // A process may have several bundled copies of this module. The first one serves them all.
  const findInFirstCopy = shareAcrossCopies("openStore.v1", () => findOrCreate);
  const application = { definition, options, dependencies };
  const bundles = findInFirstCopy(application);
  const isProduction = process.env.NODE_ENV === "production";
  // Each bundle has its own `openStore` function, which therefore identifies it.
  const store = isProduction ? bundles.shared.store : bundles.load(openStore, application);
  return store as OpenedStore<D>;
}

function findOrCreate(application: Application): Bundles {
  const key = JSON.stringify([application.definition.name, application.options.directory]);
  const found = stores.get(key);
  if (found !== undefined) return found;
  const created: SharedStore = new SharedStore(application, {
    onStart() {
      if (started.size === 0) addListeners();
      started.add(created);
    },
    onClose() {
      stores.delete(key);
      started.delete(created);
      if (started.size === 0) removeListeners();
    },
  });
  const bundles = new Bundles(created);
  stores.set(key, bundles);
  return bundles;
}

function addListeners(): void {
  process.on("beforeExit", suspendAll);
  // Like `onSignal`, some libraries end the process only if the signal has no other listener. If
  // each saw the other, neither would end it. This listener therefore runs first, and is removed
  // before theirs run.
  for (const signal of signals) process.prependOnceListener(signal, onSignal);
}

function removeListeners(): void {
  process.off("beforeExit", suspendAll);
  for (const signal of signals) process.off(signal, onSignal);
}

/** Does not close permanently, because another `beforeExit` listener may still make a call. */
function suspendAll(): void {
  for (const store of started) void store.suspend();
}

function onSignal(signal: NodeJS.Signals): void {
  if (process.listeners(signal).some((listener) => !(passiveListener in listener))) {
    // The application handles the signal, and may need the store to finish its requests. Keep it
    // open, but end the watches and live queries: a response that streams one would never finish.
    for (const store of started) void store.stopBackgroundWork();
    return;
  }
  // A terminal, npm and a supervisor may each send the signal, and a second one would kill the
  // process while it closes. Ignore repeats; closing has its own timeouts.
  process.on(signal, () => undefined);
  void Promise.all([...started].map((store) => store.close())).finally(() => {
    process.removeAllListeners(signal);
    process.kill(process.pid, signal);
    // PID 1, as in a container, survives a signal for which it has no handler. Exit with the status
    // that a shell reports for that signal.
    process.exit(128 + constants.signals[signal]);
  });
}
