/** Formats a value as JSON for messages, including bigints, maps and sets. */
export function formatValue(value: unknown): string {
  return JSON.stringify(value, (_, part: unknown) => plain(part)) ?? String(value);
}

function plain(part: unknown): unknown {
  if (typeof part === "bigint") return `${part}n`;
  return part instanceof Map || part instanceof Set ? [...part] : part;
}
