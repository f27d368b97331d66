const sharedNames = [
  "HANDLER_FAILED",
  "INVALID_INPUT",
  "UNKNOWN_NAME",
  "TIMEOUT",
  "TOO_LARGE",
  "CLOSED",
  "STATE_MACHINE_MISMATCH",
];

/** Returns the full code of a store's error. */
export const toErrorCode = (name: string): string =>
  `OCTOPII_${sharedNames.includes(name) ? "" : "STORE_"}${name}`;
