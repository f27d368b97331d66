import { describeCause } from "@octopii/common";

/**
 * Describes a value that a state machine threw, without the characters that the status RPC rejects.
 */
export function describeForStatus(error: unknown): string {
  return describeCause(error).replace(/^\ufeff|\p{Surrogate}/gu, "\ufffd");
}
