import type { PendingWork } from "@octopii/common";
import type { RetryContext } from "../protocol/retry.ts";
import type { CallOptions } from "../types/call-options.ts";
import type { NodeContext } from "./node-context.ts";

/**
 * A node as its calls see it, which may be before its start or after `close()`.
 * @typeParam Running - The parts and features that the calls need from a started node.
 */
export interface Lifecycle<Running> {
  readonly context: NodeContext;
  /** Null until the node has started. */
  readonly running: Running | null;
  readonly pending: PendingWork;
  readonly isAccepting: boolean;
  /** @throws {CoreError} `CLOSED` */
  expectRunning(isAccepted?: boolean): Running;
  /** @throws {CoreError} `CLOSED`, or `UNAVAILABLE` while the node waits for its data. */
  expectReady(isAccepted?: boolean): Running;
  readonly createRetryContext: (options: CallOptions) => RetryContext;
  readonly describeUnreachable: () => string[];
}
