import { defineError, defineErrorGuard } from "@octopii/common";
import type { CodedError, CodedErrorClass, CodedErrorGuard } from "@octopii/interfaces";

/**
 * An error from this package.
 * - `OCTOPII_HTTP_LISTEN_FAILED`: The server could not bind. Remedy: Use a free port on a local
 *   address.
 * - `OCTOPII_HTTP_FILE_REPLACED`: A file was replaced between `toFileResponse` and a late first
 *   read of its body. Remedy: Repeat the request.
 *
 * `readForm` also uses the shared codes `OCTOPII_INVALID_INPUT` and `OCTOPII_TOO_LARGE`.
 */
export interface HttpError extends CodedError {
  readonly code:
    | "OCTOPII_HTTP_LISTEN_FAILED"
    | "OCTOPII_HTTP_FILE_REPLACED"
    | "OCTOPII_INVALID_INPUT"
    | "OCTOPII_TOO_LARGE";
}

/** The class of {@link HttpError}. */
export const HttpError: CodedErrorClass<HttpError> = defineError("HttpError", {
  outcome: "failed",
});

/** Tests for an {@link HttpError}, optionally with a given code. */
export const isHttpError: CodedErrorGuard<HttpError> = defineErrorGuard("HttpError");
