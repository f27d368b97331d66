import { LaneError, type LaneErrorCode, type LaneErrorOptions } from "./errors.js";

/**
 * Copies a {@link LaneError} and adds details. Other values, such as abort reasons, pass through.
 */
export function withDetails(error: unknown, extra: Readonly<Record<string, unknown>>): unknown {
  if (!(error instanceof LaneError)) return error;
  const { code, message, outcome, cause, details } = error;
  return new LaneError(code, message, { outcome, cause, details: { ...details, ...extra } });
}

/**
 * Creates an error whose message and cause stay local, because they may contain paths.
 * @param reason - The explanation that is sent to the peer instead.
 */
export function createLocalError(
  code: LaneErrorCode,
  message: string,
  reason: string,
  options: LaneErrorOptions = {},
): LaneError {
  return new LaneError(code, message, { ...options, details: { ...options.details, reason } });
}

/** Returns the system error code, such as `ENOENT`, for use in messages. */
export function getSystemCode(error: unknown): string {
  const { code } = error as { code?: unknown };
  return typeof code === "string" ? code : "no code";
}
