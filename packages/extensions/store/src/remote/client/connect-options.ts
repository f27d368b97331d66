import type { ConnectOptions as CoreConnectOptions } from "@octopii/core/client";
import type { Tracing } from "../../definition/tracing.ts";

/**
 * Options of `connect()`. Either `directory` or `addresses` is required. With `addresses`, so
 * is one of `certificates`, `dev` and `credentials`, unless a transport is passed in.
 */
export interface ConnectOptions extends Partial<CoreConnectOptions> {
  /**
   * The data directory of a node that `startNode` runs on this machine. The client attaches to that
   * node only, also after it restarts, and has the rights of the node's own process. It must run as
   * the node's Unix user, or as root.
   */
  readonly directory?: string;
  /**
   * The store's name. Nodes of another store then fail calls with `STATE_MACHINE_MISMATCH`.
   * Default: any.
   */
  readonly name?: string;
  /**
   * The definition's `version` that this client was written for. Its calls wait for the migration
   * to that version, and fail with `SCHEMA_MISMATCH` after a later one. The type of a definition
   * above version 1 requires it. `any` turns the check off, for a client that uses only a module
   * that the migrations leave alone. Default: 1, as in `defineStore`.
   */
  readonly version?: number | "any";
  /** Calls wait until the leader's definition has at least this `release`. Default: 0. */
  readonly release?: number;
  /** Whether this client's workers store the error's stack with a dead letter. Default: true. */
  readonly recordStacks?: boolean;
  /** Records spans: pass `openTelemetry` of `@octopii/store/opentelemetry`. Default: none. */
  readonly tracing?: Tracing | undefined;
}
