import { formatDuration, formatTime } from "../shared/format.js";

const maxCellChars = 200;
const maxIndentedChars = 100_000;

/** Escapes control and invisible characters, with which a value could imitate another. */
export const reveal = (text: string): string =>
  text.replace(/[\p{Cc}\p{Cf}\p{Zl}\p{Zp}]/gu, (character) =>
    character
      .split("")
      .map((unit) => `\\u${unit.charCodeAt(0).toString(16).padStart(4, "0")}`)
      .join(""),
  );

export const revealLines = (text: string): string => text.split("\n").map(reveal).join("\n");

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
  if (value === "") return ["object", '""'];
  if (typeof value !== "object" || value === null) return [typeof value, String(value)];
  const [[tag, content] = [], ...others] = Object.entries(value);
  if (others.length === 0 && tag === "$undefined") return ["object", "undefined"];
  if (others.length === 0 && (tag === "$bigint" || tag === "$number")) return ["number", content];
  if (others.length === 0 && tag === "$date") return ["tag", content];
  return ["object", JSON.stringify(value)];
}

/** Shows the start of a value on one line, in the color of its type. */
export function Value({ value }: { readonly value: unknown }) {
  if (value === undefined) return null;
  const [kind, text] = summarize(value);
  const shown = reveal(text.length > maxCellChars ? `${text.slice(0, maxCellChars)}…` : text);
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
