import type { Connection, PeerIdentity } from "@octopii/interfaces";
import type { RpcMetadata } from "./frames/metadata.ts";

/** Describes the call that a handler is serving. */
export interface RpcContext {
  /** The caller's identity, as authenticated by the transport. */
  readonly peer: PeerIdentity;
  readonly connection: Connection;
  readonly method: string;
  /** The caller's metadata. Empty if it sent none. */
  readonly metadata: RpcMetadata;
  /**
   * The call's deadline, in milliseconds on the endpoint's clock. Infinity for a stream without
   * one.
   */
  readonly deadline: number;
  /**
   * Aborts with an `RpcError` when the caller cancels, the deadline expires, the connection is lost
   * or the endpoint closes. A handler that ignores it counts against the limits until it settles.
   */
  readonly signal: AbortSignal;
  /**
   * Returns the time until the deadline, from 0 to `maxTimeoutMs`. Use it as the `timeoutMs` of
   * nested calls.
   */
  remainingMs(): number;
  /**
   * Returns whether the endpoint and this connection are within `maxMemoryBytes`. Check it before
   * building a large response.
   */
  hasMemory(): boolean;
  /**
   * Counts a response against `maxMemoryBytes` as soon as it is built, instead of when the
   * handler's promise settles. The budget then does not reject that response.
   */
  reserveMemory(bytes: number): void;
}
