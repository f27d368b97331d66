import type { Row } from "../../bench/src/row.js";

/** Rounds to three significant digits, because more would be noise. */
export function formatNumber(value: number): string {
  return value.toLocaleString("en", { maximumSignificantDigits: 3 });
}

export function formatQuantity(value: number, unit: string): string {
  if (unit === "calls") return formatNumber(value);
  return formatNumber(value) + (/^(1|calls|messages)\/s$/.test(unit) ? "/s" : ` ${unit}`);
}

export function formatBytes(bytes: number): string {
  return bytes < 1_024 ? `${bytes} B` : `${bytes / 1_024} KiB`;
}

/** Peers run with Octopii unless their name says "published", so the page omits the remark. */
export function formatPeer(peer: string): string {
  return peer.replace(", in this run", "");
}

export function formatTable(headings: readonly string[], rows: readonly string[][]): string {
  const lines = [headings, headings.map(() => "---"), ...rows];
  return lines.map((cells) => `| ${cells.join(" | ")} |`).join("\n");
}

/** Whether Octopii's figure is worse than the peer's. */
function isBehind({ ratio, better }: Row): boolean {
  return ratio !== null && (better === "more" ? ratio < 1 : ratio > 1);
}

/** Returns Octopii's figure, in bold if it is worse than the peer's. */
export function formatValue(row: Row): string {
  const text = formatQuantity(row.value, row.unit);
  return isBehind(row) ? `**${text}**` : text;
}
