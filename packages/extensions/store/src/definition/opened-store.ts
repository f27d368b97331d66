import type { StoreDefinition } from "./definition.ts";
import type { Store } from "./store.ts";

/** The result of {@link openStore}. */
export interface OpenedStore<D extends StoreDefinition = StoreDefinition> extends Store<D> {
  /**
   * Declares this process a server, which may run the node and its jobs and timers. The process
   * stays alive until `close()` or a signal. Do not call it during a build, except `next build`,
   * where it does nothing.
   *
   * It resolves once the process runs the node or is attached to it. Calls may still have to wait,
   * for example until the servers of an older `version` have exited.
   * @throws as `startNode`, or `UNAVAILABLE` if no process starts the node within
   * `requestTimeoutMs`. While another process is starting it, this waits and logs a warning.
   */
  start(): Promise<void>;
  /**
   * Declares this process a script that runs the node while there is no server, and gives it up to
   * any server. Its node runs jobs, timers and migrations only if `options` says so. It resolves
   * like `start()`, but does not keep the process alive. In a server it changes nothing.
   * @throws as `start()`, or `SCHEMA_MISMATCH` if the data needs a migration that is not allowed.
   */
  startAlone(options?: { jobs?: boolean; timers?: boolean; migrations?: boolean }): Promise<void>;
  /**
   * Answers a health, metrics or dashboard request with the handler of `createMonitor`, in
   * whichever process runs the node. It authenticates no requests. Resolves with status 503 if no
   * node responds within 5 seconds, or 10 while this process starts.
   */
  readonly monitor: (request: Request) => Promise<Response>;
}
