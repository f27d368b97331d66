import {
  type CallOptions,
  type Client,
  isCoreError,
  type QueryOptions,
  type Replicated,
  type Session,
} from "@octopii/core";
import type { SeededRandom } from "@octopii/testing";

/** By when a command of a session has an answer: time for several sendings, the first of which gives up after a second. */
export const sessionTimeoutMs = 4_000;

/**
 * A client on a machine of its own that writes in sessions: what is in doubt is sent again, to whichever member answers, and must be applied
 * once all the same. Now and then it closes its session and opens another.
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
    this.#proposing++;
    try {
      const session = await this.#open();
      const answer = await this.#proposeIn(session, command, options);
      if (this.#proposing === 1 && this.#random.chance(1, 10)) {
        this.#session = null;
        // Nobody waits for it: a session that is not closed goes as others come.
        session.close().catch(() => undefined);
      }
      return answer;
    } finally {
      this.#proposing--;
    }
  }

  /** One call in half of the time, or two in a quarter each: the second goes on with the doubt in which the first has left us. */
  async #proposeIn(
    session: Session,
    command: Uint8Array,
    options: CallOptions,
  ): Promise<Uint8Array> {
    const timeoutMs = sessionTimeoutMs / 2;
    if (this.#random.chance(1, 2)) return session.propose(command, { ...options, timeoutMs });
    try {
      return await session.propose(command, { ...options, timeoutMs: timeoutMs / 2 });
    } catch (error) {
      if (!isCoreError(error) || error.outcome !== "unknown") throw error;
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
