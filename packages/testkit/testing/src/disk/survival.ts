import type { SeededRandom } from "../random/seeded-random.ts";
import {
  applyMutation,
  applySector,
  endSector,
  firstSector,
  type Mutation,
  sectorBytes,
} from "./mutation.ts";
import { pageBytes, type SparseBytes } from "./sparse-bytes.ts";

/**
 * Selects which unsynced changes survive a power failure.
 *
 * - `prefix`: the first few survive and the next may be torn, as with an ordered journal.
 * - `subset`: each page, and each sector within it, independently keeps an old or a new version.
 * - `lose`: none survive.
 * - `keep`: all survive.
 */
export type SurvivalMode = "prefix" | "subset" | "lose" | "keep";

/** Applies to `durable` the parts of the `pending` changes that survive a power failure. */
export function applySurvivingChanges(
  durable: SparseBytes,
  pending: readonly Mutation[],
  mode: SurvivalMode,
  random: SeededRandom,
): void {
  if (pending.length === 0 || mode === "lose") return;
  if (mode === "keep") for (const mutation of pending) applyMutation(durable, mutation);
  else if (mode === "prefix") applyPrefix(durable, pending, random);
  else applySubset(durable, pending, random);
}

function applyPrefix(
  durable: SparseBytes,
  pending: readonly Mutation[],
  random: SeededRandom,
): void {
  const kept = random.below(pending.length + 1);
  for (const mutation of pending.slice(0, kept)) applyMutation(durable, mutation);
  const torn = pending[kept];
  if (torn?.kind === "write" && random.chance(1, 2))
    tearWrite(durable, torn.position, torn.bytes, random);
}

/** Writes only some sectors of `bytes`: usually a prefix, sometimes an arbitrary subset. */
export function tearWrite(
  target: SparseBytes,
  position: number,
  bytes: Uint8Array,
  random: SeededRandom,
): void {
  const first = firstSector(position);
  const end = endSector(position, bytes.length);
  const prefixOnly = random.chance(3, 4);
  const cut = first + random.below(Math.max(1, end - first));
  for (let sector = first; sector < end; sector += 1) {
    if (prefixOnly ? sector < cut : random.chance(1, 2))
      applySector(target, position, bytes, sector);
  }
}

/**
 * Chooses a surviving version for each written sector. A version includes all earlier writes to
 * that sector. Size changes are journaled in order: if a truncation is lost, so are the later
 * writes beyond its offset, and if it survives, the truncated data never reappears.
 */
function applySubset(
  durable: SparseBytes,
  pending: readonly Mutation[],
  random: SeededRandom,
): void {
  const sizes = computeSizes(durable.size, pending);
  const kept = chooseEnd(pending.length, random);
  const truncations = findTruncations(pending, sizes);
  const versions = chooseVersions(pending, truncations, kept, random);
  pending.forEach((mutation, index) => {
    if (mutation.kind === "truncate") {
      if (index < kept && truncations.has(index))
        durable.resize(Math.min(durable.size, mutation.size));
      return;
    }
    const end = endSector(mutation.position, mutation.bytes.length);
    for (let sector = firstSector(mutation.position); sector < end; sector += 1) {
      if (index < (versions.get(sector) ?? 0))
        applySector(durable, mutation.position, mutation.bytes, sector);
    }
  });
  durable.resize(sizes[kept] as number);
}

/** Returns the initial file size, followed by the size after each change. */
function computeSizes(start: number, pending: readonly Mutation[]): number[] {
  const sizes = [start];
  let size = start;
  for (const mutation of pending) {
    size =
      mutation.kind === "truncate"
        ? mutation.size
        : Math.max(size, mutation.position + mutation.bytes.length);
    sizes.push(size);
  }
  return sizes;
}

/** Maps the index of each shrinking truncation to the first sector that lost bytes. */
function findTruncations(
  pending: readonly Mutation[],
  sizes: readonly number[],
): ReadonlyMap<number, number> {
  const truncations = new Map<number, number>();
  pending.forEach((mutation, index) => {
    if (mutation.kind === "truncate" && mutation.size < (sizes[index] as number))
      truncations.set(index, firstSector(mutation.size));
  });
  return truncations;
}

/** Picks a number from 0 to `count`, biased towards both extremes, which expose the most bugs. */
function chooseEnd(count: number, random: SeededRandom): number {
  const shape = random.below(3);
  if (shape === 0) return 0;
  return shape === 1 ? count : random.below(count + 1);
}

/** Maps each written sector to the number of leading changes that survive in it. */
function chooseVersions(
  pending: readonly Mutation[],
  truncations: ReadonlyMap<number, number>,
  kept: number,
  random: SeededRandom,
): ReadonlyMap<number, number> {
  const touches = new Map<number, number[]>();
  pending.forEach((mutation, index) => {
    if (mutation.kind === "truncate") return;
    const end = endSector(mutation.position, mutation.bytes.length);
    for (let sector = firstSector(mutation.position); sector < end; sector += 1) {
      touches.getOrInsert(sector, []).push(index);
    }
  });
  const pages = new Map<number, "new" | "old" | "mixed">();
  const versions = new Map<number, number>();
  for (const [sector, indexes] of touches) {
    const page = Math.floor((sector * sectorBytes) / pageBytes);
    const pageState = pages.getOrInsertComputed(page, () =>
      random.pick(["new", "old", "mixed"] as const),
    );
    const [low, high] = getVersionRange(truncations, sector, kept, pending.length);
    const between = indexes
      .map((index) => index + 1)
      .filter((version) => version > low && version <= high);
    if (pageState === "mixed") versions.set(sector, random.pick([low, ...between]));
    else versions.set(sector, pageState === "new" ? high : low);
  }
  return versions;
}

/** Returns the range of versions that a sector can have, given which truncations survived. */
function getVersionRange(
  truncations: ReadonlyMap<number, number>,
  sector: number,
  kept: number,
  count: number,
): readonly [number, number] {
  let low = 0;
  let high = count;
  for (const [index, firstCut] of truncations) {
    if (sector < firstCut) continue;
    if (index < kept) low = Math.max(low, index);
    else high = Math.min(high, index);
  }
  return [low, high];
}
