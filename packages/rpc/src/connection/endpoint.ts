import type { Clock, Logger, Scheduler } from "@octopii/interfaces";
import type { RpcConfig } from "../options.ts";
import type { RpcCounters } from "../stats.ts";

/** The state shared by all clients and server streams of one `createRpc()` call. */
export interface Endpoint {
  readonly config: RpcConfig;
  readonly clock: Clock;
  readonly scheduler: Scheduler;
  readonly logger: Logger;
  readonly counters: RpcCounters;
  readonly deadlines: Deadlines;
  /** Small requests to these methods bypass `maxHandlers`, and responses `maxMemoryBytes`. */
  readonly priorityMethods: readonly string[];
}

type DeadlineEntry = { readonly deadline: number; heapIndex: number; expire(): void };

/** A `DeadlineQueue`. That class is in a private package, which published types cannot import. */
interface Deadlines {
  add(entry: DeadlineEntry): void;
  remove(entry: DeadlineEntry): void;
  release(): void;
}
