import {
  type CallOptions,
  type Client,
  CoreError,
  isCoreError,
  type KeyValueClient,
  keyValueClient,
  type Session,
} from "@octopii/core";

/** How long to wait until the cluster has forgotten a session. If it takes longer, the session goes when others come. */
const closeMs = 1_000;

/** Limits of one change. */
interface Limits {
  readonly timeoutMs: number;
  readonly signal?: AbortSignal | undefined;
}

/** What is to be changed. Its options are what is left of the time. */
export type KeyValueChange<Value> = (kv: KeyValueClient, options: CallOptions) => Promise<Value>;

/**
 * Writes to the key-value store of a cluster in a session: a change is sent until there is an answer, and happens once. The session is opened with
 * the first change, and anew when the cluster has forgotten it.
 */
export class SessionWriter {
  readonly #client: Client;
  #session: Promise<Session> | null = null;

  constructor(client: Client) {
    this.#client = client;
  }

  /** @throws {CoreError} with an `outcome` of `unknown` only if time has run out: then it has happened once, or not at all, or will. */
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
    await session?.close({ timeoutMs: closeMs }).catch(() => undefined);
  }

  #open(options: CallOptions): Promise<Session> {
    this.#session ??= this.#client.openSession(options).catch((error: unknown) => {
      this.#session = null;
      throw nothingChanged(error);
    });
    return this.#session;
  }
}

/** Whether the session was opened may be in doubt; that nothing was written in it is not. */
function nothingChanged(error: unknown): unknown {
  if (!isCoreError(error) || error.outcome === "failed") return error;
  return new CoreError(error.code, error.message, { cause: error, details: error.details });
}
