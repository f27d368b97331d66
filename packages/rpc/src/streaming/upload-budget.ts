import type { RpcConfig } from "../options.ts";

/**
 * Limits the messages that all streaming calls of a client have sent and their handlers have not
 * read.
 *
 * A window bounds one call, but the windows of a few hundred waiting handlers exceed the server's
 * `maxInboundBytes`, and the server would fail those calls. A message beyond this budget is
 * therefore sent only to a handler that waits for it, and takes no room on the server. No call
 * waits for another one, so handlers may read in any order. `Duplex` describes the exchange.
 */
export class UploadBudget {
  /** The number of calls that share the budget. */
  calls = 0;
  /** The credit that those calls have spent and the server has not returned. */
  unreadBytes = 0;
  readonly #maxBytes: number;

  /** The server's limits are unknown, so the caller assumes that they equal its own. */
  constructor({ maxInboundBytes, maxMemoryBytes }: RpcConfig) {
    // An eighth leaves room for the shares of `allows`, and for unary calls.
    this.#maxBytes = Math.min(maxInboundBytes, maxMemoryBytes / 4) / 8;
  }

  /** Whether a call that has `ownBytes` unread may send `bytes` more before its handler waits. */
  allows(ownBytes: number, bytes: number): boolean {
    const isAlone = ownBytes === this.unreadBytes;
    if (isAlone || this.unreadBytes + bytes <= this.#maxBytes) return true;
    // Waiting handlers can hold the whole budget, and each small message of the other calls would
    // then take a round trip. Every call therefore has an equal share of a second budget.
    return ownBytes + bytes <= this.#maxBytes / this.calls;
  }
}
