import type { SeededRandom } from "../random/seeded-random.js";
import type { UdpFaults } from "./options.js";

/** One copy of a datagram that arrives. */
export interface Arrival {
  readonly delayMs: number;
  /** The offset and XOR mask of the corrupted byte, or null if the copy is intact. */
  readonly corruption: { readonly at: number; readonly bits: number } | null;
}

const million = 1_000_000;

/** Draws the faults for a datagram of `length` bytes. Returns zero, one or two arrivals. */
export function applyFaults(
  length: number,
  faults: UdpFaults,
  random: SeededRandom,
): readonly Arrival[] {
  if (random.chance(faults.lossPerMillion, million)) return [];
  const copies = random.chance(faults.duplicatePerMillion, million) ? 2 : 1;
  return Array.from({ length: copies }, () => arrival(length, faults, random));
}

function arrival(
  length: number,
  { minDelayMs, maxDelayMs, corruptPerMillion }: UdpFaults,
  random: SeededRandom,
): Arrival {
  const delayMs = random.between(minDelayMs, maxDelayMs);
  const isCorrupt = length > 0 && random.chance(corruptPerMillion, million);
  return {
    delayMs,
    corruption: isCorrupt ? { at: random.below(length), bits: random.between(1, 255) } : null,
  };
}

/** Returns a copy of the datagram with the arrival's corruption applied. */
export function applyCorruption(datagram: Uint8Array, { corruption }: Arrival): Uint8Array {
  const copy = new Uint8Array(datagram);
  if (corruption !== null) copy[corruption.at] = (copy[corruption.at] ?? 0) ^ corruption.bits;
  return copy;
}
