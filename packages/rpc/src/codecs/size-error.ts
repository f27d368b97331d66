import { objectOrEmpty } from "@octopii/common";

/** Creates the error with which the CBOR codec stops at the limit of `encodeWithin`. */
export const createSizeError = (maxBytes: number): TypeError =>
  Object.assign(new TypeError(`The message takes more than ${maxBytes} bytes. Split it.`), {
    details: { maxBytes },
  });

export const isSizeError = (error: unknown): boolean =>
  objectOrEmpty(objectOrEmpty(error).details).maxBytes !== undefined;
