import { aFunction, anObject, aSignal, aString, integer, type Rules } from "@octopii/common";
import type { SendOptions } from "../transfer.js";

export const sendRules: Rules<SendOptions> = {
  name: aString,
  metadata: anObject,
  signal: aSignal,
  onProgress: aFunction,
  noProgressTimeoutMs: integer(1),
  maxBytesPerSecond: integer(0),
};

/** A transfer reads its options only once it has a slot, when the caller may have reused them. */
export const copySendOptions = (options: SendOptions): SendOptions => ({
  ...options,
  metadata: { ...options.metadata },
});
