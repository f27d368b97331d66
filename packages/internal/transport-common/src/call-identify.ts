import { isThenable } from "@octopii/common";
import type { Identification, Identify } from "@octopii/interfaces";

/** Calls `identify`. A promise as its result rejects the peer, with a reason that says so. */
export function callIdentify(identify: Identify, chain: readonly Uint8Array[]): Identification {
  const result = identify(chain);
  if (!isThenable(result)) return result;
  // An unhandled rejection would let an unidentified peer end the process.
  result.then(undefined, () => undefined);
  const reason =
    "identify() must return synchronously, but it returned a Promise; " +
    "do asynchronous checks in onConnection";
  return { accepted: false, reason };
}
