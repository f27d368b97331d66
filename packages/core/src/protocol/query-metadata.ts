import { createHash } from "node:crypto";
import { concatBytes, copyBytes } from "@octopii/common";
import { CoreError, isCoreError } from "../types/errors.js";

/** What a client may add to the metadata of a query. */
export interface QueryMetadata {
  /** If present, a typed query runs under the guard. */
  readonly guarded?: string;
  /** Present if a member went silent during an earlier attempt. */
  readonly unanswered?: string;
  /** The hash of the caller's last result. The response is then that of {@link encodeIfChanged}. */
  readonly knownHash?: string;
}

export const guarded = { guarded: "1" } as const;
export const unanswered = { guarded: "1", unanswered: "1" } as const;

export const createUnansweredError = (cause?: unknown): CoreError =>
  new CoreError(
    "OCTOPII_TIMEOUT",
    "The query's member did not respond. The query is not repeated, because it might stall the next member too. Retry it unless its handler can hang.",
    { cause, details: { limit: "repeats" } },
  );

export const isUnansweredError = (error: unknown): boolean =>
  isCoreError(error, "OCTOPII_TIMEOUT") && error.details.limit === "repeats";

export const hashResult = (result: Uint8Array): string =>
  createHash("sha256").update(result).digest("base64");

/** Returns no bytes for a known result. Any other follows one byte, because it may be empty. */
export const encodeIfChanged = (result: Uint8Array, knownHash: string): Uint8Array =>
  hashResult(result) === knownHash ? new Uint8Array() : concatBytes([Uint8Array.of(1), result]);

/** Returns a copy of the result, or null if it has not changed. */
export const decodeIfChanged = (response: Uint8Array): Uint8Array | null =>
  response.length === 0 ? null : copyBytes(response.subarray(1));
