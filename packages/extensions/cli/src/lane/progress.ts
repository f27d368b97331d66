import type { TransferProgress, TransferResult } from "@octopii/shipping-lane";
import { admitLogLine } from "@octopii/system";
import { withInterruption } from "../command/interruption.ts";
import { type Io, printNote } from "../terminal/output.ts";
import { csi, escapeText, formatSize } from "../terminal/text.ts";

/** The minimum time between progress updates on a terminal, and on other streams. */
const terminalIntervalMs = 100;
const lineIntervalMs = 5_000;
const clearLine = `${csi}G${csi}K`;

/**
 * Prints transfer progress to stderr. On a terminal it rewrites one line; elsewhere it prints new
 * lines.
 */
export class ProgressLine {
  readonly #stderr: Io["stderr"];
  #printedAt: number = performance.now();
  #isOnLine = false;

  constructor({ stderr }: Io) {
    this.#stderr = stderr;
  }

  update(
    name: string,
    { transferredBytes, totalBytes }: Pick<TransferProgress, "transferredBytes" | "totalBytes">,
  ): void {
    const size = formatSize(transferredBytes);
    const percent = totalBytes ? Math.floor((100 * transferredBytes) / totalBytes) : 100;
    this.show(
      totalBytes === null
        ? `${name}  ${size}`
        : `${name}  ${percent} %  ${size} of ${formatSize(totalBytes)}`,
    );
  }

  /** Shows `line`, unless the previous one is too recent. */
  show(line: string): void {
    const now = performance.now();
    const isTerminal = this.#stderr.isTTY === true;
    if (now - this.#printedAt < (isTerminal ? terminalIntervalMs : lineIntervalMs)) return;
    this.#printedAt = now;
    if (this.#stderr.writableNeedDrain) return;
    printNote(
      this.#stderr,
      isTerminal
        ? `${clearLine}${escapeText(line).slice(0, (this.#stderr.columns ?? 80) - 1)}`
        : `${line}\n`,
    );
    this.#isOnLine = isTerminal;
  }

  /** Erases the progress line. */
  clear(): void {
    if (this.#isOnLine) this.#stderr.write(clearLine);
    this.#isOnLine = false;
  }

  /** Replaces the progress line with a permanent one. */
  printLine(line: string): void {
    if (!admitLogLine(this.#stderr)) return;
    printNote(this.#stderr, `${this.#isOnLine ? clearLine : ""}${line}\n`);
    this.#isOnLine = false;
  }
}

/** Formats the size and duration of a transfer. */
export function formatSummary({
  bytes,
  resumedBytes,
  durationMs,
}: Pick<TransferResult, "bytes" | "resumedBytes" | "durationMs">): string {
  const resumed =
    resumedBytes === 0 ? "" : `, resumed with ${formatSize(resumedBytes)} from an earlier attempt`;
  return `${formatSize(bytes)} in ${(durationMs / 1_000).toFixed(1)} s${resumed}`;
}

/**
 * Runs a long task that SIGINT or SIGTERM aborts, and clears its progress line afterwards.
 * @param message - The message of the abort reason.
 */
export function withProgress<Result>(
  io: Io,
  message: string,
  run: (progress: ProgressLine, signal: AbortSignal) => Promise<Result>,
): Promise<Result> {
  const progress = new ProgressLine(io);
  return withInterruption(message, (signal) => run(progress, signal)).finally(() =>
    progress.clear(),
  );
}
