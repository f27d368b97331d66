import { defineError, defineErrorGuard } from "@octopii/common";
import type {
  CodedError,
  CodedErrorClass,
  CodedErrorGuard,
  StreamClose,
} from "@octopii/interfaces";

/**
 * The codes of {@link StreamError}:
 * - `RESET`: the peer aborted sending. Unread data is discarded.
 * - `STOPPED`: the peer stopped reading.
 * - `CONNECTION_CLOSED`: the connection closed.
 * - `CLOSED_LOCALLY`: this side ended, reset or stopped that direction.
 * - `BUSY`: another read is pending, or the connection's streams already have an owner.
 */
export type StreamErrorCode =
  | "OCTOPII_STREAM_RESET"
  | "OCTOPII_STREAM_STOPPED"
  | "OCTOPII_STREAM_CONNECTION_CLOSED"
  | "OCTOPII_STREAM_CLOSED_LOCALLY"
  | "OCTOPII_STREAM_BUSY";

/** A read or write failed. Check for it with {@link isStreamError}. */
export interface StreamError extends CodedError {
  readonly code: StreamErrorCode;
  /** `streamCode` is the application code of the reset, stop or close, if there was one. */
  readonly details: { readonly protocol: string; readonly streamCode?: number };
}

/** The class of {@link StreamError}. */
export const StreamError: CodedErrorClass<
  StreamError,
  [options: { readonly details: StreamError["details"]; readonly cause?: unknown }]
> = defineError("StreamError");

/** Tests for a {@link StreamError}, optionally with a given code. Works across package copies. */
export const isStreamError: CodedErrorGuard<StreamError> = defineErrorGuard({
  codePrefix: "OCTOPII_STREAM_",
});

/** Converts a stream's close reason to a {@link StreamError}. */
export function toStreamError(
  protocol: string,
  error: NonNullable<StreamClose["error"]>,
  cause?: unknown,
): StreamError {
  const details = { protocol, streamCode: error.code };
  const name = `Stream '${protocol}'`;
  switch (error.by) {
    case "reset":
      return new StreamError(
        "OCTOPII_STREAM_RESET",
        `${name} was reset by the peer with code ${error.code}.`,
        { details, cause },
      );
    case "stopped":
      return new StreamError(
        "OCTOPII_STREAM_STOPPED",
        `${name} was stopped by the peer with code ${error.code}.`,
        { details, cause },
      );
    case "connection":
      return new StreamError(
        "OCTOPII_STREAM_CONNECTION_CLOSED",
        `${name} failed because its connection closed. Reconnect and open a new stream.`,
        { details, cause },
      );
    case "local":
      return new StreamError(
        "OCTOPII_STREAM_CLOSED_LOCALLY",
        `${name} was aborted locally with code ${error.code}.`,
        { details, cause },
      );
  }
}
