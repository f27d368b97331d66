import { inspect } from "node:util";
import { escapeLines } from "@octopii/common";

/** Uses the console, which web frameworks and their hosts collect. */
export const printError = (error: unknown): void =>
  console.error("Live query failed:", escapeLines(inspect(error)));

export const isProduction = (): boolean => process.env.NODE_ENV === "production";
