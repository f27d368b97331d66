import { decodeValue } from "../protocol.js";
import type { Update } from "./io/connection.js";

/** Why a live query has no current result. */
export class LiveError extends Error {
  override readonly name = "LiveError" as const;
  /** The code of a rejection, a `TRPCError` or a `StoreError`, or `ENDED` or `DISCONNECTED`. */
  readonly code: string;
  /** The data of a rejection. */
  readonly data: unknown;
  /** Whether the subscription has ended. Otherwise the client retries it. */
  readonly isFinal: boolean;

  constructor(details: Pick<LiveError, "code" | "message" | "data" | "isFinal">) {
    super(details.message);
    this.code = details.code;
    this.data = details.data;
    this.isFinal = details.isFinal;
  }
}

/** A new result of a live query, or an error. */
export type LiveState<Result = unknown> =
  | { readonly result: Result; readonly error?: undefined }
  | { readonly result?: undefined; readonly error: LiveError };

export function toLiveState(update: Update): LiveState {
  const { failure } = update;
  if (!failure) return { result: decodeValue(update.result) };
  const data = failure.data === undefined ? undefined : decodeValue(failure.data);
  return { error: new LiveError({ ...failure, data }) };
}
