import type { CodedError, Outcome } from "@octopii/interfaces";
import type { RpcStatus } from "./status.ts";

/** The code of an {@link RpcError}: its status with the prefix `OCTOPII_RPC_`. */
export type RpcErrorCode = `OCTOPII_RPC_${RpcStatus}`;

/** Options of {@link RpcError}. */
export interface RpcErrorOptions {
  /**
   * Whether the call may have had an effect. A handler that had none can set `failed`, which lets
   * the caller retry even if the method is not idempotent. Default: `unknown`.
   */
  readonly outcome?: Outcome;
  /**
   * Machine-readable details, sent to the caller as at most 16 KiB of CBOR. Use plain objects,
   * arrays, strings, numbers and bytes.
   */
  readonly details?: Readonly<Record<string, unknown>> | undefined;
  /** The underlying error. It is not sent to the peer. */
  readonly cause?: unknown;
  /** The method whose call failed. The client sets it; handlers should not. */
  readonly method?: string;
}

/**
 * The error of a failed call. Handlers throw it to return a status, and calls reject with it. Use
 * {@link isRpcError} to test for it.
 */
export class RpcError extends Error implements CodedError {
  /** The gRPC status name. */
  readonly status: RpcStatus;
  readonly code: RpcErrorCode;
  /**
   * `failed`: the handler did not run, or reported that it had no effect. `unknown`: it may have
   * had one.
   */
  readonly outcome: Outcome;
  readonly details?: Readonly<Record<string, unknown>>;
  /** The method whose call failed, or null if the error did not come from a call. */
  readonly method: string | null;

  constructor(status: RpcStatus, message: string, options: RpcErrorOptions = {}) {
    super(message, options.cause === undefined ? undefined : { cause: options.cause });
    this.name = "RpcError";
    this.status = status;
    this.code = `OCTOPII_RPC_${status}`;
    this.outcome = options.outcome ?? "unknown";
    if (options.details !== undefined) this.details = options.details;
    this.method = options.method ?? null;
  }
}

/**
 * Tests for an {@link RpcError} by its shape, so it works across package copies.
 * @param code - If given, the error must also have this code.
 */
export function isRpcError(error: unknown, code?: RpcErrorCode): error is RpcError {
  if (!(error instanceof Error)) return false;
  const { code: actual, status, outcome } = error as Partial<RpcError>;
  if (typeof status !== "string" || actual !== `OCTOPII_RPC_${status}`) return false;
  if (outcome !== "failed" && outcome !== "unknown") return false;
  return code === undefined || actual === code;
}
