/** Formats a value as JSON for messages, including bigints, maps and sets. */
export function formatValue(value: unknown): string {
  return JSON.stringify(value, (_, part: unknown) => plain(part)) ?? String(value);
}

function plain(part: unknown): unknown {
  if (typeof part === "bigint") return `${part}n`;
  return part instanceof Map || part instanceof Set ? [...part] : part;
}

/** Shortens text to `maxChars`. Keeps both ends, because appended values differ at the end. */
export function shorten(text: string, maxChars = 200): string {
  if (text.length <= maxChars) return text;
  return `${text.slice(0, maxChars / 2)}…${text.slice(-maxChars / 2)}`;
}

/** Returns a phrase such as "1 node" or "3 nodes". */
export const formatCount = (count: number, noun: string): string =>
  `${count} ${noun}${count === 1 ? "" : "s"}`;
