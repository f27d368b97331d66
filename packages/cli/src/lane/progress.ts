import type { TransferProgress, TransferResult } from "@octopii/shipping-lane";
import type { Io } from "../command.js";

/** The minimum time between progress updates on a terminal, and on other streams. */
const terminalIntervalMs = 100;
const lineIntervalMs = 5_000;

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
    const now = performance.now();
    const isTerminal = this.#stderr.isTTY === true;
    if (now - this.#printedAt < (isTerminal ? terminalIntervalMs : lineIntervalMs)) return;
    this.#printedAt = now;
    const size = formatSize(transferredBytes);
    const percent = totalBytes ? Math.floor((100 * transferredBytes) / totalBytes) : 100;
    const line =
      totalBytes === null
        ? `${name}  ${size}`
        : `${name}  ${percent} %  ${size} of ${formatSize(totalBytes)}`;
    this.#stderr.write(
      isTerminal ? `\r\x1b[K${line.slice(0, (this.#stderr.columns ?? 80) - 1)}` : `${line}\n`,
    );
    this.#isOnLine = isTerminal;
  }

  /** Erases the progress line. */
  clear(): void {
    if (this.#isOnLine) this.#stderr.write("\r\x1b[K");
    this.#isOnLine = false;
  }

  /** Replaces the progress line with a permanent one. */
  printLine(line: string): void {
    this.#stderr.write(`${this.#isOnLine ? "\r\x1b[K" : ""}${line}\n`);
    this.#isOnLine = false;
  }
}

/** Formats the size and duration of a transfer. */
export function formatSummary({ bytes, resumedBytes, durationMs }: TransferResult): string {
  const resumed =
    resumedBytes === 0 ? "" : `, resumed with ${formatSize(resumedBytes)} from an earlier attempt`;
  return `${formatSize(bytes)} in ${(durationMs / 1_000).toFixed(1)} s${resumed}`;
}

const units = ["B", "KiB", "MiB", "GiB", "TiB"];

/** Formats a size in binary units, with one decimal below 100. */
export function formatSize(bytes: number): string {
  let value = bytes;
  let unit = 0;
  while (value >= 1024 && unit < units.length - 1) {
    value /= 1024;
    unit += 1;
  }
  return `${unit === 0 || value >= 100 ? Math.round(value) : value.toFixed(1)} ${units[unit] ?? ""}`;
}
