import {
  type CallOptions,
  type Client,
  CoreError,
  isCoreError,
  type KeyValueClient,
  keyValueClient,
  keyValueStoreName,
  type Session,
} from "@octopii/core";

/**
 * How long to wait for a session to close. A session left open is eventually evicted by newer ones.
 */
const closeTimeoutMs = 1_000;

interface Limits {
  readonly timeoutMs: number;
  readonly signal?: AbortSignal | undefined;
}

/** A write operation. `options` carries the remaining timeout. */
export type KeyValueChange<Value> = (kv: KeyValueClient, options: CallOptions) => Promise<Value>;

/**
 * Writes to a cluster's key-value store in a session, so that each write is retried until the
 * cluster responds and is applied at most once. Opens the session on the first write, and again
 * after it expires.
 */
export class SessionWriter {
  readonly #client: Client;
  #session: Promise<Session> | null = null;

  constructor(client: Client) {
    this.#client = client;
  }

  /**
   * @throws A `CoreError`. If its outcome is `unknown`, the write may have been applied or may be
   *   applied later, but at most once.
   */
  async write<Value>({ timeoutMs, signal }: Limits, change: KeyValueChange<Value>): Promise<Value> {
    const deadline = performance.now() + timeoutMs;
    const left = (): CallOptions => ({
      timeoutMs: Math.max(0, deadline - performance.now()),
      ...(signal && { signal }),
    });
    try {
      return await change(keyValueClient(await this.#open(left())), left());
    } catch (error) {
      if (!isCoreError(error, "OCTOPII_CORE_SESSION_EXPIRED")) throw error;
      this.#session = null;
      if (error.outcome === "unknown") throw error;
      return change(keyValueClient(await this.#open(left())), left());
    }
  }

  async close(): Promise<void> {
    const session = await this.#session?.catch(() => null);
    await session?.close({ timeoutMs: closeTimeoutMs }).catch(() => undefined);
  }

  #open(options: CallOptions): Promise<Session> {
    this.#session ??= this.#client
      .openSession({ ...options, stateMachine: keyValueStoreName })
      .catch((error: unknown) => {
        this.#session = null;
        throw toDefiniteFailure(error);
      });
    return this.#session;
  }
}

/**
 * Opening a session may have an unknown outcome, but the write was never sent, so it definitely
 * failed.
 */
function toDefiniteFailure(error: unknown): unknown {
  if (!isCoreError(error) || error.outcome === "failed") return error;
  return new CoreError(error.code, error.message, { cause: error, details: error.details });
}
