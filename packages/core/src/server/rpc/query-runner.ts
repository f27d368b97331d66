import type { Clock, Scheduler } from "@octopii/interfaces";
import type { RpcContext } from "@octopii/rpc";
import type { AttemptLimits } from "../../protocol/retry.js";
import { readIndexForClient } from "../../replication/read-index.js";
import type { Consistency } from "../../types/call-options.js";
import { CoreError } from "../../types/errors.js";
import type { StartedNode } from "./forwarder.js";

/**
 * Makes one attempt to catch up until this node's state has the given consistency.
 * @param remote - The call, if the query came from another process.
 */
export async function catchUpForQuery(
  { group, bootstrapper, forwarder }: StartedNode,
  consistency: Consistency | undefined,
  limits: AttemptLimits,
  remote: RpcContext | undefined,
): Promise<unknown> {
  const { raft } = group;
  if (raft.isRecovering && raft.stoppedBy === null)
    throw new CoreError("OCTOPII_UNAVAILABLE", bootstrapper.describeWait());
  group.expectConsistentLog();
  if (consistency === "stale") return;
  if (remote === undefined) return raft.readIndex({ lease: consistency === "lease", ...limits });
  const left = raft.leaderId === 0 ? await forwarder.waitForLeader(limits, remote) : limits;
  return readIndexForClient(raft, left);
}

/** How long queries may run before they yield to the event loop. Far below a heartbeat interval. */
const sliceMs = 10;

/**
 * Runs the queries of remote callers within the node's memory budget and a time slice. One
 * confirmed read index releases many queries at once. Without this, they would all allocate their
 * responses before the first is counted, and delay Raft until the last has run.
 */
export class QueryRunner {
  readonly #clock: Clock;
  readonly #scheduler: Scheduler;
  /** Bounded by the RPC server's limit on running handlers. */
  readonly #waiting: (() => void)[] = [];
  #spentMs = 0;

  constructor(clock: Clock, scheduler: Scheduler) {
    this.#clock = clock;
    this.#scheduler = scheduler;
  }

  /**
   * Runs `query` now, or in a later turn if the slice is used up.
   * @throws {CoreError} `BUSY`, without running it, if the memory budget is used up.
   */
  run(query: () => Uint8Array, context: RpcContext): Uint8Array | Promise<Uint8Array> {
    if (this.#spentMs < sliceMs) return this.#runNow(query, context);
    return new Promise((resolve, reject) => {
      this.#waiting.push(() => {
        try {
          context.signal.throwIfAborted();
          resolve(this.#runNow(query, context));
        } catch (error) {
          reject(error);
        }
      });
    });
  }

  #runNow(query: () => Uint8Array, context: RpcContext): Uint8Array {
    if (!context.hasMemory())
      throw new CoreError(
        "OCTOPII_BUSY",
        "The query was not run: the node has used up maxRpcMemoryBytes, or this connection a quarter of it. Send fewer large requests at once, or retry later.",
      );
    const startedAt = this.#clock.now();
    try {
      const response = query();
      context.reserveMemory(response.length);
      return response;
    } finally {
      this.#spentMs += this.#clock.now() - startedAt;
      if (this.#spentMs >= sliceMs) this.#scheduler.nextTurn(() => this.#resume());
    }
  }

  #resume(): void {
    this.#spentMs = 0;
    let count = 0;
    while (this.#spentMs < sliceMs && count < this.#waiting.length) this.#waiting[count++]?.();
    this.#waiting.splice(0, count);
  }
}
