import type { EmbeddedNode } from "@octopii/core/internal";
import type { Clock, Logger, Random, Scheduler } from "@octopii/interfaces";
import type { FailureLog } from "@octopii/machine-common";
import type { RpcRouter } from "@octopii/rpc";
import type { StoreMachine } from "../data/machine/store-machine.ts";
import type { StoreDefinition } from "../definition/definition.ts";
import type { Executor } from "../execution/executor/executor.ts";
import type { FilterFailure } from "../execution/executor/failure-filter.ts";
import type { BuiltIns, Handlers } from "../execution/executor/handlers.ts";
import type { Reads } from "../execution/executor/reads.ts";
import type { StoreClock } from "../execution/executor/store-clock.ts";
import type { Transaction } from "../execution/executor/transaction.ts";
import type { FileIndex } from "../execution/files/file-index.ts";
import type { ReleaseGate } from "./release-gate.ts";

/** The components of one node that the schema, the features and the node's services build on. */
export interface StoreParts {
  readonly definition: StoreDefinition;
  readonly cluster: EmbeddedNode;
  /** Serves the store's RPC methods. */
  readonly router: RpcRouter;
  readonly machine: StoreMachine;
  readonly executor: Executor;
  readonly fileIndex: FileIndex;
  readonly reads: Reads;
  readonly storeClock: StoreClock;
  readonly handlers: Handlers;
  readonly releaseGate: ReleaseGate;
  /** See `StoreNodeDependencies.keepsNewerReleases`. */
  readonly keepsNewerReleases: boolean;
  readonly clock: Clock;
  readonly scheduler: Scheduler;
  readonly random: Random;
  readonly logger: Logger;
  readonly failures: FailureLog;
  readonly filterFailure: FilterFailure;
  /** See `StoreNodeDependencies.onWorkScheduled`. */
  readonly onWorkScheduled?: ((at: number) => void) | undefined;
}

/**
 * What a feature adds to a node: built-in commands and queries, and work on the leader. Each new
 * leader calls the methods in the order in which they are listed.
 */
export interface Feature extends Partial<BuiltIns> {
  /** Commits what must precede every other write of the leader, including migrations. */
  recover?(): Promise<void>;
  /** Runs before the leader's first command, in one transaction that all features share. */
  prepare?(tx: Transaction): void;
  /** Starts background work, which must end when `signal` aborts. */
  lead?(signal: AbortSignal): void;
  /** Called on a serving leader when a member has declared other code, or has been removed. */
  onMembersChanged?(): void;
  /** Ends the background work gracefully when the node closes. The node may not be the leader. */
  drain?(): Promise<void> | undefined;
}
