import type { Logger } from "@octopii/interfaces";

const nothing = (): void => undefined;

/** The logger of whoever was given none. */
export const silence: Logger = {
  trace: nothing,
  debug: nothing,
  info: nothing,
  warn: nothing,
  error: nothing,
};
