import { formatDuration, formatTime } from "../shared/format.ts";

const maxCellChars = 200;
const maxIndentedChars = 100_000;

const toEscape = (text: string): string =>
  text.replace(/[\s\S]/g, (unit) => `\\u${unit.charCodeAt(0).toString(16).padStart(4, "0")}`);

/**
 * A character that may be invisible, or else, in the first group, an emoji that contains joiners,
 * tags or a variation selector. The lookahead spares other text the long list of emoji.
 */
const invisible =
  /((?=\p{Emoji}\p{Emoji_Modifier}?[\ufe0f\u200d\u{e0020}-\u{e007f}])(?:\p{Emoji_Presentation}\ufe0f(?!\u200d)|\p{RGI_Emoji}))|(?![ \n])[\p{Cc}\p{Cf}\p{Cs}\p{Z}\p{Default_Ignorable_Code_Point}]/gv;

/**
 * Escapes the characters with which a text could imitate another: invisible ones, unusual spaces,
 * and accents that also have a composed form. Keeps emoji, line feeds and indentation.
 */
export const revealLines = (text: string): string =>
  text
    .replace(invisible, (all, emoji: string | undefined) => emoji ?? toEscape(all))
    .replace(/(\P{M})(\p{M}+)/gu, (all, base: string, marks: string) =>
      all === all.normalize() ? all : base + toEscape(marks),
    );

/** Also escapes line feeds, and the spaces that a browser would collapse or hide. */
export const reveal = (text: string): string =>
  revealLines(text).replace(/\n|^ | $|(?<= ) /g, toEscape);

/** Indents only a small value. With indentation, a nested megabyte can grow to a gigabyte. */
export function formatJson(value: unknown): string {
  const compact = JSON.stringify(value);
  const text = compact.length > maxIndentedChars ? compact : JSON.stringify(value, null, 2);
  return revealLines(text.length > maxIndentedChars ? compact : text);
}

/** Returns the fields of an object, or undefined for another value, including a tagged one. */
export function getFields(value: unknown): Map<string, unknown> | undefined {
  if (typeof value !== "object" || value === null || Array.isArray(value)) return undefined;
  const entries = Object.entries(value);
  return entries.length === 1 && entries[0]?.[0].startsWith("$") ? undefined : new Map(entries);
}

function summarize(value: unknown): [kind: string, text: string] {
  // Only a string has quotes, so that "42" and "true" differ from 42 and true without color.
  if (typeof value === "string") return ["string", JSON.stringify(value)];
  if (typeof value !== "object" || value === null) return [typeof value, String(value)];
  const [[tag, content] = [], ...others] = Object.entries(value);
  if (others.length === 0 && tag === "$bigint") return ["number", `${content}n`];
  if (others.length === 0 && tag === "$number") return ["number", content];
  if (others.length === 0 && tag === "$undefined") return ["object", "undefined"];
  if (others.length === 0 && (tag === "$date" || tag?.startsWith("$Temporal.")))
    return ["tag", content];
  return ["object", JSON.stringify(value)];
}

const segmenter = new Intl.Segmenter();

/** Cuts between two graphemes, because a part of an emoji would show as an escape. */
export function shorten(text: string): string {
  if (text.length <= maxCellChars) return text;
  const end = segmenter.segment(text.slice(0, maxCellChars + 2)).containing(maxCellChars)?.index;
  return `${text.slice(0, end || maxCellChars)}…`;
}

/** Shows the start of a value, in the color of its type. */
export function Value({ value }: { readonly value: unknown }) {
  if (value === undefined) return null;
  const [kind, text] = summarize(value);
  const shown = reveal(shorten(text));
  return (
    <code class={`value-${kind}`} title={shown}>
      {shown}
    </code>
  );
}

/** Shows a time and its distance from now. With `isShort`, the time is only in a tooltip. */
export function Time({ time, isShort }: { time: number | null | undefined; isShort?: boolean }) {
  if (time === null || time === undefined) return <>–</>;
  const ms = time - Date.now();
  const duration = formatDuration(Math.max(1, Math.round(Math.abs(ms) / 1_000)) * 1_000);
  const distance = ms > 0 ? `in ${duration}` : `${duration} ago`;
  if (isShort) return <span title={formatTime(time)}>{distance}</span>;
  return (
    <>
      {formatTime(time)} <small>{distance}</small>
    </>
  );
}
