import type { SparseBytes } from "./sparse-bytes.ts";

/** The size of an atomic disk write. */
export const sectorBytes = 512;

/** A file change that is in the page cache but not yet durable. */
export type Mutation =
  | { readonly kind: "write"; readonly position: number; readonly bytes: Uint8Array }
  | { readonly kind: "truncate"; readonly size: number };

/** Applies the change to `target`. */
export function applyMutation(target: SparseBytes, mutation: Mutation): void {
  if (mutation.kind === "write") target.write(mutation.bytes, mutation.position);
  else target.resize(mutation.size);
}

/** The first sector that a write touches. */
export function firstSector(position: number): number {
  return Math.floor(position / sectorBytes);
}

/** One past the last sector that a write touches. */
export function endSector(position: number, length: number): number {
  return length === 0 ? firstSector(position) : Math.ceil((position + length) / sectorBytes);
}

/**
 * Applies the part of a write that falls in `sector`. The file grows only to the end of that part.
 */
export function applySector(
  target: SparseBytes,
  position: number,
  bytes: Uint8Array,
  sector: number,
): void {
  const from = Math.max(position, sector * sectorBytes);
  const to = Math.min(position + bytes.length, (sector + 1) * sectorBytes);
  if (from < to) target.write(bytes.subarray(from - position, to - position), from);
}
