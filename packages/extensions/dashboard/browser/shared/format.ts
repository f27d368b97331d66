const compact = new Intl.NumberFormat("en", { notation: "compact", maximumSignificantDigits: 3 });

export const formatCount = (value: number | null | undefined): string =>
  value?.toLocaleString("en") ?? "–";

export const formatCompact = (value: number | null | undefined): string =>
  value === null || value === undefined ? "–" : compact.format(value);

export const formatClock = (time: number): string => new Date(time).toLocaleTimeString("en-GB");

/** Formats a time in the browser's zone, such as `2030-01-31 12:00:00 CET`. */
export const formatTime = (time: number): string =>
  new Date(time).toLocaleString("sv", { timeZoneName: "short" });

export function formatBytes(bytes: number): string {
  const power = Math.min(4, Math.floor(Math.log2(Math.max(1, bytes)) / 10));
  const unit = ["B", "KiB", "MiB", "GiB", "TiB"][power];
  return `${Number((bytes / 1024 ** power).toFixed(1))} ${unit}`;
}

const units = [
  [86_400_000, "d"],
  [3_600_000, "h"],
  [60_000, "min"],
  [1_000, "s"],
] as const;

export function formatDuration(ms: number | null): string {
  if (ms === null) return "–";
  const [size, unit] = units.find(([size]) => ms >= size) ?? [1, "ms"];
  const amount = ms / size;
  return `${amount >= 10 ? Math.round(amount) : Number(amount.toPrecision(2))} ${unit}`;
}

/** Returns the message of anything that was thrown. */
export const getMessage = (error: unknown): string =>
  error instanceof Error ? error.message : String(error);
