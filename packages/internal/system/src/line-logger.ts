import {
  createArgumentError,
  escapeControls,
  formatLogLine,
  getMessageWithCause,
} from "@octopii/common";
import type { Logger } from "@octopii/interfaces";

/** From most to least verbose. */
export const logLevels = ["trace", "debug", "info", "warn", "error"] as const;
export type LogLevel = (typeof logLevels)[number];

type Fields = Readonly<Record<string, unknown>>;
export type Format = (time: string, level: LogLevel, message: string, fields: Fields) => string;

/** How a process logs. */
export interface LogSettings {
  /** Undefined if the logger's own default applies. */
  readonly level: LogLevel | undefined;
  readonly isJson: boolean;
}

/**
 * Reads `OCTOPII_LOG_LEVEL` and `OCTOPII_LOG_JSON`. An empty variable counts as unset.
 * @param onInvalid - Called for an invalid value, which counts as unset if the call returns.
 *   Default: throws `OCTOPII_INVALID_ARGUMENT`.
 */
export function readLogSettings(
  variables: Readonly<Record<string, string | undefined>> = process.env,
  onInvalid: (problem: string) => void = rejectSetting,
): LogSettings {
  const name = variables.OCTOPII_LOG_LEVEL?.trim();
  const level = logLevels.find((one) => one === name);
  if (name && level === undefined)
    onInvalid(`OCTOPII_LOG_LEVEL must be one of ${logLevels.join(", ")}, not "${name}"`);
  const json = variables.OCTOPII_LOG_JSON?.trim() || "false";
  if (json !== "true" && json !== "false")
    onInvalid(`OCTOPII_LOG_JSON must be true or false, not "${json}"`);
  return { level, isJson: json === "true" };
}

function rejectSetting(problem: string): never {
  throw createArgumentError("Invalid environment", problem);
}

/**
 * The JSON format: one object per line. Fields cannot override `time`, `level` or `message`.
 * `JSON.stringify` leaves some characters that a terminal obeys, such as U+009B, so those are
 * escaped too.
 */
export const jsonLine: Format = (time, level, message, fields) =>
  escapeControls(toJson(time, level, message, fields));

const toJson: Format = (time, level, message, fields) => {
  try {
    return JSON.stringify({ ...fields, time, level, message }, (_name, value: unknown) => {
      if (value instanceof Error) return { ...value, message: getMessageWithCause(value) };
      return typeof value === "bigint" ? String(value) : value;
    });
  } catch {
    // An application's error can be cyclic, and logging it must not throw. The text format also
    // leaves out the error's properties, such as the request of an HTTP client.
    const text = formatLogLine("", "", "", fields).trim();
    return JSON.stringify({ fields: text, time, level, message });
  }
};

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
