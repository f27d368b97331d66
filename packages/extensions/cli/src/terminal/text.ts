import { randomUUID } from "node:crypto";
import { stripVTControlCharacters } from "node:util";

export { escapeControls as escapeText } from "@octopii/common";

/**
 * Starts one of the program's own control sequences, in place of `ESC [`. It is random, so that no
 * data can contain it.
 */
export const csi: string = randomUUID();

/** Turns each {@link csi} into the real introducer. */
export const revealControls = (text: string): string => text.replaceAll(csi, "\x1b[");

/** A text style. */
export type Tone = "good" | "bad" | "warning" | "quiet" | "strong";

/** Applies a style to text, or returns the text unchanged if colours are disabled. */
export type Paint = (tone: Tone, text: string) => string;

/** The Select Graphic Rendition codes (ECMA-48 section 8.3.117) that begin and end each style. */
const codes: Readonly<Record<Tone, { begin: number; end: number }>> = {
  good: { begin: 32, end: 39 },
  bad: { begin: 31, end: 39 },
  warning: { begin: 33, end: 39 },
  quiet: { begin: 2, end: 22 },
  strong: { begin: 1, end: 22 },
};

export const colourful: Paint = (tone, text) =>
  text === "" ? "" : `${csi}${codes[tone].begin}m${text}${csi}${codes[tone].end}m`;
export const plain: Paint = (_, text) => text;

/** Colours are used on a terminal, unless NO_COLOR is set (no-color.org) or TERM is `dumb`. */
export function wantsColour(
  stream: { readonly isTTY?: boolean },
  env: Readonly<Record<string, string | undefined>>,
): boolean {
  return stream.isTTY === true && (env.NO_COLOR ?? "") === "" && env.TERM !== "dumb";
}

const doubleWidth =
  /[\u1100-\u115f\u2e80-\u303e\u3041-\ua4cf\uac00-\ud7a3\uf900-\ufaff\ufe30-\ufe6f\uff00-\uff60\uffe0-\uffe6]|\p{Emoji_Presentation}/u;
const zeroWidth = /\p{Mn}|\p{Me}|\p{Cf}/u;

/** Returns the width of `text` in terminal columns, ignoring escape sequences. */
export function measureWidth(text: string): number {
  let width = 0;
  for (const character of stripVTControlCharacters(revealControls(text))) {
    if (!zeroWidth.test(character)) width += doubleWidth.test(character) ? 2 : 1;
  }
  return width;
}

/**
 * Truncates `text` to `columns`, ending with an ellipsis. `text` must not contain escape sequences.
 */
export function truncate(text: string, columns: number): string {
  if (measureWidth(text) <= columns) return text;
  return columns > 0 ? `${text.slice(0, measureFittingPrefix(text, columns - 1, -1))}…` : "";
}

/**
 * Wraps `text` at `columns`, between words if possible. `text` must not contain escape sequences.
 * @param indent - The indent of continuation lines. Default: that of the first line. An indent of
 *   more than half the width is reduced to 2.
 */
export function wrap(text: string, columns: number, indent?: number): string[] {
  return text
    .split("\n")
    .flatMap((line) => wrapLine(line, columns, indent ?? line.length - line.trimStart().length));
}

function wrapLine(line: string, columns: number, indent: number): string[] {
  const blanks = " ".repeat(indent <= columns / 2 ? indent : 2);
  const lines: string[] = [];
  let rest = line;
  while (measureWidth(rest) > columns) {
    const begin = lines.length === 0 ? rest.length - rest.trimStart().length : blanks.length;
    const edge = measureFittingPrefix(rest, columns, begin);
    const space = rest.lastIndexOf(" ", edge);
    const end = space > begin ? space : edge;
    lines.push(rest.slice(0, end).trimEnd());
    rest = blanks + rest.slice(end).trimStart();
  }
  return [...lines, rest];
}

/**
 * Returns the length of the longest prefix that fits into `columns`. It always exceeds `begin`, so
 * that wrapping makes progress.
 */
function measureFittingPrefix(text: string, columns: number, begin: number): number {
  let width = 0;
  let index = 0;
  for (const character of text) {
    width += measureWidth(character);
    if (width > columns && index > begin) break;
    index += character.length;
  }
  return index;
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

/** Formats a duration, such as `100 ms` or `1.5 s`. */
export function formatDuration(ms: number): string {
  if (ms < 10) return `${ms.toFixed(1)} ms`;
  if (ms < 1_000) return `${Math.round(ms)} ms`;
  return `${(ms / 1_000).toFixed(1)} s`;
}

/** Formats epoch milliseconds as an ISO date, or as a number if they exceed the range of `Date`. */
export const showTime = (ms: number): string => new Date(ms).toJSON() ?? String(ms);
