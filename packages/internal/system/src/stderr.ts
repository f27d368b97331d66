import type { Writable } from "node:stream";
import { escapeLines, formatLogLine, shareAcrossCopies } from "@octopii/common";
import type { Logger } from "@octopii/interfaces";
import { createLineLogger, type Format, jsonLine, readLogSettings } from "./line-logger.ts";

/** Node.js would queue any amount for a pipe whose reader has stopped. */
const maxPendingBytes = 1024 * 1024;

/** The number of dropped lines of each stream that is over the limit. */
const droppedLines = /* @__PURE__ */ shareAcrossCopies(
  "droppedLogLines.v1",
  () => new WeakMap<Writable, number>(),
);

/**
 * Returns whether a log line may be written. Once 1 MiB is pending, it returns false until the
 * stream has drained, and then calls `onResume` with the number of lines that it refused.
 */
export function admitLogLine(
  output: Writable,
  onResume: (lines: number) => void = (lines) => reportDroppedLines(output, lines),
): boolean {
  const dropped = droppedLines.get(output) ?? 0;
  if (dropped === 0 && !(output.writableNeedDrain && output.writableLength >= maxPendingBytes))
    return true;
  droppedLines.set(output, dropped + 1);
  if (dropped > 0) return false;
  output.once("drain", () => {
    const lines = droppedLines.get(output) ?? 0;
    droppedLines.delete(output);
    onResume(lines);
  });
  return false;
}

function reportDroppedLines(output: Writable, lines: number): void {
  const name = output === process.stderr ? "stderr" : "stdout";
  printToStderr(`Log lines dropped: ${name} was blocked lines=${lines}`, "warn");
}

const ignore = (): void => undefined;

/**
 * Writes a line, or drops it if the stream is blocked or broken.
 *
 * A failed write calls its callback and then emits `error`, which ends a process that has no
 * listener. A permanent listener would also hide the failures of the application's own writes. The
 * callback therefore adds a listener for that one event.
 */
function writeLogLine(output: Writable, line: string): void {
  // An earlier write has failed, and its event is still due. It may be the application's.
  if (output.errored || !admitLogLine(output)) return;
  let hasFailedAtOnce = false;
  output.write(line, (error) => {
    // No log line follows a failed write, so the queued data and the event are the application's.
    if (hasFailedAtOnce && output.writableLength > 0) return;
    // Queued lines fail together, with one event.
    if (error && !output.listeners("error").includes(ignore)) output.once("error", ignore);
  });
  hasFailedAtOnce = Boolean(output.errored);
}

/** Creates a logger that writes to stdout, by default from `info` up. */
export function createStdoutLogger(): Logger {
  const { level, isJson } = readLogSettings();
  const format = isJson ? jsonLine : formatLogLine;
  return createLineLogger((line) => writeLogLine(process.stdout, line), level ?? "info", format);
}

/** Creates the default logger of all components. It writes to stderr, by default from `warn` up. */
export function createDefaultLogger(nodeId?: number): Logger {
  const { level: minLevel, isJson } = readLogSettings();
  const format: Format = (time, level, message, fields) => {
    const all = { ...(nodeId && { nodeId }), ...fields };
    if (isJson) return jsonLine(time, level, message, all);
    return formatLogLine(time, level, `octopii: ${message}`, all);
  };
  return createLineLogger((line) => writeLogLine(process.stderr, line), minLevel ?? "warn", format);
}

/**
 * Logs a message as the default logger does, but the text format keeps the line breaks of a stack.
 * Callers are already handling a failure, so an invalid setting does not throw here.
 */
export function printToStderr(message: string, level: "warn" | "error" = "error"): void {
  const settings = readLogSettings(process.env, ignore);
  if (level === "warn" && settings.level === "error") return;
  const time = new Date().toISOString();
  const line = settings.isJson
    ? jsonLine(time, level, message, {})
    : `${time} ${level.padEnd(5)} octopii: ${escapeLines(message)}`;
  writeLogLine(process.stderr, `${line}\n`);
}
