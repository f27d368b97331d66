/** JSON for people, also of what JSON has no form for. */
export function textOf(value: unknown): string {
  return JSON.stringify(value, (_, part: unknown) => plain(part)) ?? String(value);
}

function plain(part: unknown): unknown {
  if (typeof part === "bigint") return `${part}n`;
  return part instanceof Map || part instanceof Set ? [...part] : part;
}
