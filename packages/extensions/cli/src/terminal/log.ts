import { getMessageWithCause } from "@octopii/common";
import type { Logger } from "@octopii/interfaces";

/** From most to least verbose. */
export const logLevels = ["trace", "debug", "info", "warn", "error"] as const;
export type LogLevel = (typeof logLevels)[number];

type Fields = Readonly<Record<string, unknown>>;
type Format = (time: string, level: LogLevel, message: string, fields: Fields) => string;

/** The JSON format: one object per line. Fields cannot override `time`, `level` or `message`. */
export const jsonLine: Format = (time, level, message, fields) =>
  JSON.stringify({ ...fields, time, level, message }, (_name, value: unknown) => {
    if (value instanceof Error) return { ...value, message: getMessageWithCause(value) };
    return typeof value === "bigint" ? String(value) : value;
  });

/** Creates a logger that calls `write` with one complete line per event. */
export function createLineLogger(
  write: (line: string) => void,
  minLevel: LogLevel,
  format: Format,
): Logger {
  const from = logLevels.indexOf(minLevel);
  const method = (level: LogLevel) => {
    if (logLevels.indexOf(level) < from) return () => undefined;
    return (fields: Fields, message: string): void =>
      write(`${format(new Date().toISOString(), level, message, fields)}\n`);
  };
  return {
    trace: method("trace"),
    debug: method("debug"),
    info: method("info"),
    warn: method("warn"),
    error: method("error"),
  };
}
