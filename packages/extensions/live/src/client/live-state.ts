import { decodeValue } from "../protocol.ts";
import type { Update } from "./io/connection.ts";

/**
 * Why a live query has no current result. Besides the codes of rejections, tRPC and the store:
 * - `DISCONNECTED`: The request failed, and the client retries it. Remedy: Check the network and
 *   the server.
 * - `ENDED`: The answer was not a stream, such as a redirect to a login page, or the query's signal
 *   aborted. Remedy: Check the `url` and the login, then subscribe again.
 * - `UNAUTHORIZED`: The server or a proxy did not accept the credentials. Remedy: Sign in, then
 *   subscribe again.
 * - `FORBIDDEN`: The server or a proxy denied access. Remedy: Grant it, then subscribe again.
 * - `TIMEOUT`: `createContext`, `identify` or the procedure was too slow, and the client retries.
 *   Remedy: Check the services that they call.
 * - `INTERNAL_SERVER_ERROR`: The server's code threw an unexpected error. Remedy: Read the cause in
 *   the server's log, or in `onError`.
 * - `TOO_MANY_REQUESTS`: The caller's budget is full, and the client retries. Remedy: Close
 *   queries, read fewer rows, or raise the limit that the message names.
 */
export class LiveError extends Error {
  override readonly name = "LiveError" as const;
  /** One of the codes above, or that of a rejection, a `TRPCError` or a `StoreError`. */
  readonly code: string;
  /** The data of a rejection. */
  readonly data: unknown;
  /** Whether the subscription has ended. Otherwise the client retries it. */
  readonly isFinal: boolean;
  /** Whether the other queries advance without this one, so that its last result must be hidden. */
  readonly isOutdated: boolean;

  constructor(details: Pick<LiveError, "code" | "message" | "data" | "isFinal" | "isOutdated">) {
    super(details.message);
    this.code = details.code;
    this.data = details.data;
    this.isFinal = details.isFinal;
    this.isOutdated = details.isOutdated;
  }
}

/** A new result of a live query, or an error. */
export type LiveState<Result = unknown> =
  | { readonly result: Result; readonly error?: undefined }
  | { readonly result?: undefined; readonly error: LiveError };

export function toLiveState(update: Update, isLeftBehind = false): LiveState {
  const { failure } = update;
  if (!failure) return { result: decodeValue(update.result) };
  const data = failure.data === undefined ? undefined : decodeValue(failure.data);
  return {
    error: new LiveError({ ...failure, data, isOutdated: failure.isFinal || isLeftBehind }),
  };
}
