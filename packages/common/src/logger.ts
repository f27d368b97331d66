import type { Logger } from "@octopii/interfaces";

const noop = (): void => undefined;

/** The default logger. Discards all messages. */
export const noopLogger: Logger = { trace: noop, debug: noop, info: noop, warn: noop, error: noop };
