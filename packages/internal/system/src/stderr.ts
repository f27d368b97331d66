import { Console } from "node:console";
import type { Writable } from "node:stream";
import { shareAcrossCopies } from "@octopii/common";

/** Node.js would queue any amount for a pipe whose reader has stopped. */
const maxPendingBytes = 1024 * 1024;

/** The number of dropped lines of each stream that is over the limit. */
const droppedLines = /* @__PURE__ */ shareAcrossCopies(
  "droppedLogLines.v1",
  () => new WeakMap<Writable, number>(),
);
let stderr: Console | undefined;

/**
 * Returns whether a log line may be written. Once 1 MiB is pending, it returns false until the
 * stream has drained, and then calls `onResume` with the number of lines that it refused.
 */
export function admitLogLine(
  output: Writable = process.stderr,
  onResume: (lines: number) => void = (lines) =>
    printToStderr(`warn  octopii: Log lines dropped: stderr was blocked lines=${lines}`),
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

/**
 * Writes the time and a line to stderr, unless {@link admitLogLine} refuses it. Ignores EPIPE,
 * which would otherwise end the process.
 */
export function printToStderr(line: string): void {
  stderr ??= new Console(process.stderr);
  if (admitLogLine()) stderr.error("%s %s", new Date().toISOString(), line);
}
