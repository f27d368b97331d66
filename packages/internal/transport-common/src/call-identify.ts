import { checkDecision, getErrorMessage, objectOrEmpty, rule } from "@octopii/common";
import type { Identification, Identify } from "@octopii/interfaces";

const anIdentification = rule(
  "an object whose accepted is true or false",
  (value) => typeof objectOrEmpty(value).accepted === "boolean",
);

/** Calls `identify`. An invalid result rejects the peer, with a reason that says so. */
export function callIdentify(identify: Identify, chain: readonly Uint8Array[]): Identification {
  const result = identify(chain);
  try {
    return checkDecision("identify()", result, anIdentification);
  } catch (error) {
    return { accepted: false, reason: getErrorMessage(error) };
  }
}
