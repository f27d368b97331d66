import {
  type CallOptions,
  type Client,
  type CoreError,
  isCoreError,
  type QueryOptions,
  type Replicated,
  type Session,
} from "@octopii/core";
import type { SeededRandom } from "@octopii/testing";

/** Deadline of a session command. Leaves time for retries after a first attempt of one second. */
export const sessionTimeoutMs = 4_000;

/** Whether `again` can resolve the outcome of the command that ended with `error`. */
export const canRetry = (error: unknown): error is CoreError =>
  isCoreError(error) &&
  error.outcome === "unknown" &&
  // A session forgets a command that ended with one of these, so it refuses a retry.
  error.code !== "OCTOPII_CORE_SESSION_EXPIRED" &&
  error.code !== "OCTOPII_CLOSED";

/**
 * A remote client that writes through sessions. It resends commands with an unknown outcome,
 * possibly to another member, and they must still be applied exactly once. It occasionally closes
 * its session and opens a new one. Commands that name their state machine, as typed ones do, use
 * the client's own session.
 */
export class SessionClient implements Replicated {
  readonly #client: Client;
  readonly #random: SeededRandom;
  #session: Promise<Session> | null = null;
  #proposing = 0;

  constructor(client: Client, random: SeededRandom) {
    this.#client = client;
    this.#random = random;
  }

  async propose(command: Uint8Array, options: CallOptions = {}): Promise<Uint8Array> {
    if (options.stateMachine !== undefined) return this.#proposeIn(this.#client, command, options);
    this.#proposing++;
    try {
      const session = await this.#open();
      const result = await this.#proposeIn(session, command, options);
      if (this.#proposing === 1 && this.#random.chance(1, 10)) {
        this.#session = null;
        // Not awaited: a session that fails to close is evicted eventually.
        session.close().catch(() => undefined);
      }
      return result;
    } finally {
      this.#proposing--;
    }
  }

  /** Makes either one call, or two shorter calls of which the second retries with `again`. */
  async #proposeIn(
    session: Pick<Session, "propose">,
    command: Uint8Array,
    options: CallOptions,
  ): Promise<Uint8Array> {
    const timeoutMs = sessionTimeoutMs / 2;
    if (this.#random.chance(1, 2)) return session.propose(command, { ...options, timeoutMs });
    try {
      return await session.propose(command, { ...options, timeoutMs: timeoutMs / 2 });
    } catch (error) {
      if (!canRetry(error)) throw error;
      return session.propose(command, { ...options, timeoutMs: timeoutMs / 2, again: error });
    }
  }

  query(request: Uint8Array, options: QueryOptions = {}): Promise<Uint8Array> {
    return this.#client.query(request, options);
  }

  #open(): Promise<Session> {
    if (this.#session !== null) return this.#session;
    const opening = this.#client.openSession({ timeoutMs: sessionTimeoutMs / 2 });
    this.#session = opening;
    opening.catch(() => {
      if (this.#session === opening) this.#session = null;
    });
    return opening;
  }
}
