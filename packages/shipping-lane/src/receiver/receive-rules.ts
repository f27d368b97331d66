import { aFunction, aSignal, boolean, integer, type Rules, rule } from "@octopii/common";
import { createLocalError, type LaneError } from "../errors.js";
import type { Offer } from "../protocol/frames.js";
import type { FetchOptions, ReceiveOptions, SaveOptions } from "../transfer.js";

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

/** The error for a directory that is accepted without `recursive`. */
export function createDirectoryError({ name }: Offer): LaneError {
  const message = `'${name}' is a directory. Accept it with saveTo(path, { recursive: true }).`;
  return createLocalError("OCTOPII_LANE_REJECTED", message, "it does not accept directories");
}

/** The error for content above `maxBytes`. */
export function createTooLargeError(
  { name, size }: Pick<Offer, "name" | "size">,
  maxBytes: number,
): LaneError {
  const bytes = size ?? `more than ${maxBytes}`;
  const message = `'${name}' is ${bytes} bytes, which exceeds the limit of ${maxBytes}. Raise maxBytes to accept it.`;
  return createLocalError(
    "OCTOPII_LANE_TOO_LARGE",
    message,
    `its size of ${bytes} bytes exceeds the limit of ${maxBytes}; raise maxBytes in the receiver's call`,
    {
      details: { size, maxBytes },
    },
  );
}
