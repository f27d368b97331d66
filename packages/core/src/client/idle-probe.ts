import { isRpcError, type RpcClient } from "@octopii/rpc";
import { statusMethod } from "../protocol/methods.js";
import { CoreError } from "../types/errors.js";

/**
 * Checks that a member still responds before an idle connection carries a query that must not be
 * repeated. Once the query is sent, a dead member and a busy one are indistinguishable.
 */
export class IdleProbe {
  readonly #timeoutMs: number;
  /** When the last successful call was sent. A connection without an entry is new. */
  readonly #usedAt = new WeakMap<RpcClient, number>();

  /** @param timeoutMs - Also the time after which a connection is idle. */
  constructor(timeoutMs: number) {
    this.#timeoutMs = timeoutMs;
  }

  record(client: RpcClient, sentAt: number): void {
    this.#usedAt.set(client, sentAt);
  }

  isDue(client: RpcClient, now: number): boolean {
    return now - (this.#usedAt.get(client) ?? now) >= this.#timeoutMs;
  }

  /** @throws {CoreError} `UNAVAILABLE` if the member is silent. The query reports other errors. */
  async run(client: RpcClient, limits: { timeoutMs: number; signal?: AbortSignal }): Promise<void> {
    const timeoutMs = Math.min(limits.timeoutMs, this.#timeoutMs);
    try {
      await client.call(statusMethod, undefined, { ...limits, timeoutMs });
    } catch (cause) {
      if (!isRpcError(cause, "OCTOPII_RPC_DEADLINE_EXCEEDED")) return;
      const message = `The query was not sent: the member at ${client.connection.remoteAddress} did not respond within ${Math.round(timeoutMs)} ms.`;
      throw new CoreError("OCTOPII_CORE_UNAVAILABLE", message, { outcome: "failed", cause });
    }
  }
}
