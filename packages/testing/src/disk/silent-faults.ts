import type { SeededRandom } from "../random/seeded-random.js";
import { splitPath } from "./namespace.js";

/** Corruption to inject into a future operation, which still reports success. */
export interface SilentFault {
  /**
   * Restricts the fault to this path and the paths below it. An open file is matched by the path
   * that it was opened with. Default: all paths.
   */
  readonly path?: string;
  /** The number of matching operations to leave intact first. Default: 0. */
  readonly skip?: number;
  /** The number of operations to corrupt. `Infinity` makes the fault permanent. Default: 1. */
  readonly times?: number;
  /** Called each time the fault triggers. */
  readonly onTrigger?: () => void;
}

/**
 * `rotOnRead`: a read returns one flipped bit. `misdirect`: a write goes to the wrong offset of its
 * file.
 */
export type SilentFaultKind = "rotOnRead" | "misdirect";

interface Plan {
  readonly kind: SilentFaultKind;
  readonly path: string | null;
  readonly onTrigger: (() => void) | undefined;
  skip: number;
  left: number;
}

/** A misdirected write starts at a sector boundary, as on a real disk. */
const sectorBytes = 512;

/** The silent faults planned for one disk. Only checksums can detect them. */
export class SilentFaults {
  /** The number of faults triggered so far, by kind. */
  readonly triggerCounts: Record<SilentFaultKind, number> = { rotOnRead: 0, misdirect: 0 };
  readonly #random: SeededRandom;
  #plans: Plan[] = [];

  constructor(random: SeededRandom) {
    this.#random = random;
  }

  plan(kind: SilentFaultKind, { path, skip = 0, times = 1, onTrigger }: SilentFault): void {
    if (times > 0) this.#plans.push({ kind, path: path ?? null, onTrigger, skip, left: times });
  }

  clear(): void {
    this.#plans = [];
  }

  /** Flips one bit in the first `length` bytes of `buffer` if a fault triggers for this read. */
  afterRead(path: string, buffer: Uint8Array, length: number): void {
    if (length === 0 || !this.#trigger("rotOnRead", path)) return;
    const at = this.#random.below(length);
    buffer[at] = (buffer[at] as number) ^ (1 << this.#random.below(8));
  }

  /**
   * Returns the offset at which a write to `path` actually lands.
   * @param size - The file size before the write.
   */
  resolvePosition(path: string, position: number, size: number): number {
    if (!this.#trigger("misdirect", path)) return position;
    const sectors = Math.floor(size / sectorBytes) + 1;
    const elsewhere = this.#random.below(sectors) * sectorBytes;
    return elsewhere === position ? position + sectorBytes : elsewhere;
  }

  #trigger(kind: SilentFaultKind, path: string): boolean {
    const plan = this.#plans.find((one) => one.kind === kind && isBelow(one.path, path));
    if (plan === undefined) return false;
    if (plan.skip > 0) {
      plan.skip -= 1;
      return false;
    }
    plan.left -= 1;
    if (plan.left <= 0) this.#plans = this.#plans.filter((other) => other !== plan);
    this.triggerCounts[kind] += 1;
    plan.onTrigger?.();
    return true;
  }
}

/** Returns true if the normalised `path` equals `wanted` or is below it. Null matches all paths. */
export function isBelow(wanted: string | null, path: string): boolean {
  if (wanted === null) return true;
  const names = splitPath(path);
  return splitPath(wanted).every((name, at) => names[at] === name);
}
