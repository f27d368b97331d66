/**
 * The rules for the options of each call. They are not in options.ts, because its declarations are
 * published, and must not import a private package.
 */
import {
  aFunction,
  anObject,
  aSignal,
  aString,
  boolean,
  integer,
  type Rules,
  rule,
} from "@octopii/common";
import type { FetchOptions, ReceiveOptions, SaveOptions, SendOptions } from "./transfer.ts";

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

export const receiveRules: Rules<ReceiveOptions> = {
  maxBytes: integer(0),
  checksum: rule(
    "a SHA-256 of 64 hexadecimal digits",
    (value) => typeof value === "string" && /^[0-9a-f]{64}$/i.test(value),
  ),
  signal: aSignal,
  onProgress: aFunction,
};
export const saveRules: Rules<SaveOptions> = {
  ...receiveRules,
  replace: boolean,
  recursive: boolean,
  links: boolean,
  maxPermissions: integer(0, 0o777),
};

export const fetchRules: Rules<FetchOptions> = {
  ...receiveRules,
  replace: boolean,
  maxPermissions: integer(0, 0o777),
  noProgressTimeoutMs: integer(1),
};
