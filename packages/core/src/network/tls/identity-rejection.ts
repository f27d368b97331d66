import { sanitizeText } from "@octopii/common";
import type { IdentityRefusal } from "@octopii/interfaces";

/** A peer may have written the reason; it goes into logs and onto terminals. */
const maxReasonChars = 512;

/** What a transport's error says of a refused identity; null if the peer was only unreachable, or slow, or something else failed. */
export function getIdentityRejection(error: unknown): IdentityRefusal | null {
  const refusal = (error as { details?: { refusal?: Partial<IdentityRefusal> } } | null | undefined)
    ?.details?.refusal;
  if (typeof refusal?.reason !== "string" || (refusal.by !== "local" && refusal.by !== "remote"))
    return null;
  return {
    by: refusal.by,
    reason: sanitizeText(refusal.reason, maxReasonChars),
  };
}
