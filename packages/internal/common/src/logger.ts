import { inspect } from "node:util";
import type { Logger } from "@octopii/interfaces";
import { getMessageWithCause } from "./errors.ts";
import { escapeControls } from "./text.ts";

type Fields = Readonly<Record<string, unknown>>;

const noop = (): void => undefined;

/** Discards all messages. */
export const noopLogger: Logger = { trace: noop, debug: noop, info: noop, warn: noop, error: noop };

/**
 * Wraps an application's logger. The field `error` becomes `err`, the only one that pino serializes
 * as an error. An error in any other field becomes its message, or JSON would show it as `{}`.
 */
export function adaptLogger(logger: Logger): Logger {
  const forward =
    (level: Exclude<keyof Logger, "child">) =>
    (fields: Fields, message: string): void =>
      logger[level](adaptFields(fields), message);
  return {
    trace: forward("trace"),
    debug: forward("debug"),
    info: forward("info"),
    warn: forward("warn"),
    error: forward("error"),
  };
}

function adaptFields(fields: Fields): Fields {
  const adapted: Record<string, unknown> = {};
  for (const [name, value] of Object.entries(fields)) {
    if (name === "error" || name === "err") adapted.err = value;
    else adapted[name] = value instanceof Error ? getMessageWithCause(value) : value;
  }
  return adapted;
}

/** Formats a record as one line, with the fields as `name=value`. Escapes control characters. */
export function formatLogLine(
  time: string,
  level: string,
  message: string,
  fields: Fields,
): string {
  const pairs = Object.entries(fields).map(([name, value]) => ` ${name}=${formatField(value)}`);
  return escapeControls(`${time} ${level.padEnd(5)} ${message}${pairs.join("")}`);
}

function formatField(value: unknown): string {
  if (value instanceof Error) return JSON.stringify(getMessageWithCause(value));
  if (typeof value === "string") return /^[\w.:/@-]+$/.test(value) ? value : JSON.stringify(value);
  return inspect(value, {
    breakLength: Number.POSITIVE_INFINITY,
    depth: 2,
    maxArrayLength: 8,
    maxStringLength: 1_000,
  });
}
