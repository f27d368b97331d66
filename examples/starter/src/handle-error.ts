import { isStoreRejection } from "@octopii/store";
import type { ErrorHandler } from "hono";
import { HTTPException } from "hono/http-exception";
import type { ContentfulStatusCode } from "hono/utils/http-status";

const statuses: Record<string, ContentfulStatusCode> = {
  OCTOPII_INVALID_ARGUMENT: 400,
  OCTOPII_STORE_INVALID_INPUT: 400,
  OCTOPII_STORE_INVALID_VALUE: 400,
  OCTOPII_STORE_IDEMPOTENCY_KEY_REUSED: 400,
  OCTOPII_TOO_LARGE: 413,
  // The caller can retry these with the same Idempotency-Key.
  OCTOPII_CLOSED: 503,
  OCTOPII_TIMEOUT: 503,
  OCTOPII_BUSY: 503,
  OCTOPII_UNAVAILABLE: 503,
  OCTOPII_STORE_SCHEMA_MISMATCH: 503,
  OCTOPII_NO_SPACE: 507,
};

/** Converts an error to a response. An `outcome` of "failed" means that nothing changed. */
export const handleError: ErrorHandler = (error, c) => {
  if (error instanceof HTTPException) return error.getResponse();
  if (isStoreRejection(error)) return c.json({ code: error.code, data: error.data }, 409);
  if (error instanceof SyntaxError) return c.json({ code: "INVALID_JSON" }, 400);
  const { code, outcome, message } = Object(error);
  const status = statuses[code];
  if (status !== undefined) return c.json({ code, outcome, message }, status);
  console.error(error);
  return c.json({ code: "INTERNAL_ERROR", outcome }, 500);
};
