import type {
  CodedErrorClass,
  IdentityRejection,
  TransportErrorCode,
  TransportError as TransportErrorShape,
} from "@octopii/interfaces";
import { defineError, getErrorCode } from "./errors.ts";
import { sanitizeText } from "./text.ts";

/** The error class of the built-in transports. */
export const TransportError: CodedErrorClass<TransportErrorShape> = /* @__PURE__ */ defineError(
  "TransportError",
  {
    details: {},
  },
);

/** Whether `error` has one of `codes`. Also matches the errors of a custom transport. */
export function hasTransportCode(error: unknown, ...codes: TransportErrorCode[]): boolean {
  return codes.includes(getErrorCode(error) as TransportErrorCode);
}

/** The reason may come from a peer and is printed to logs and terminals, so it is sanitized. */
const maxReasonChars = 512;

/** Extracts the identity rejection from a transport error. Returns null for any other failure. */
export function getIdentityRejection(error: unknown): IdentityRejection | null {
  const rejection = (
    error as { details?: { rejection?: Partial<IdentityRejection> } } | null | undefined
  )?.details?.rejection;
  if (
    typeof rejection?.reason !== "string" ||
    (rejection.by !== "local" && rejection.by !== "remote")
  )
    return null;
  return {
    by: rejection.by,
    reason: sanitizeText(rejection.reason, maxReasonChars),
  };
}
