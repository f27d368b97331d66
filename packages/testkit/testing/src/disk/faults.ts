import { splitPath } from "./namespace.ts";

/** The operations of a simulated disk. */
export type DiskOperation =
  | "open"
  | "read"
  | "write"
  | "sync"
  | "truncate"
  | "size"
  | "stat"
  | "setAttributes"
  | "close"
  | "readDirectory"
  | "rename"
  | "remove"
  | "makeDirectory"
  | "syncDirectory"
  | "lock";

/** Selects the future operations that a fault affects. */
export interface FaultTrigger {
  /**
   * Restricts the fault to this path and the paths below it. An open file is matched by the path
   * that it was opened with. Default: all paths.
   */
  readonly path?: string;
  /** The number of matching operations to leave intact first. Default: 0. */
  readonly skip?: number;
  /** The number of affected operations. `Infinity` makes the fault permanent. Default: 1. */
  readonly times?: number;
  /** Called each time the fault triggers. */
  readonly onTrigger?: () => void;
}

/** An error to inject into a future operation. */
export interface PlannedFault extends FaultTrigger {
  /** The error code, such as `EIO` or `ENOSPC`. */
  readonly code: string;
}

/**
 * Corruption by an operation that reports success. `rotOnRead`: a read returns one flipped bit.
 * `misdirect`: a write goes to the wrong offset of its file.
 */
export type SilentFaultKind = "rotOnRead" | "misdirect";

interface Plan<Target> extends PlannedFault {
  readonly target: Target;
  skip: number;
  times: number;
}

/** The errors, or the silent faults, to inject into the operations of one disk. */
export class DiskFaults<Target extends string = DiskOperation> {
  /** Called for each operation that no planned fault fails. Returns an error code or null. */
  hook: ((operation: Target, path: string) => string | null) | null = null;
  /** The number of faults triggered so far. */
  readonly triggerCounts: Partial<Record<Target, number>> = {};
  #plans: Plan<Target>[] = [];

  /** Makes a future `operation` fail. */
  plan(operation: Target, fault: PlannedFault): void {
    const { skip = 0, times = 1 } = fault;
    if (times > 0) this.#plans.push({ ...fault, target: operation, skip, times });
  }

  /** Removes all planned faults and the hook. */
  clear(): void {
    this.#plans = [];
    this.hook = null;
  }

  /** Triggers the matching fault and returns its error code, or returns null if there is none. */
  trigger(operation: Target, path: string): string | null {
    const code = this.#findErrorCode(operation, path);
    if (code !== null) this.triggerCounts[operation] = (this.triggerCounts[operation] ?? 0) + 1;
    return code;
  }

  #findErrorCode(operation: Target, path: string): string | null {
    for (const plan of this.#plans) {
      if (plan.target !== operation || !isBelow(plan.path, path)) continue;
      if (plan.skip-- > 0) continue;
      if (--plan.times <= 0) this.#plans = this.#plans.filter((other) => other !== plan);
      plan.onTrigger?.();
      return plan.code;
    }
    return this.hook?.(operation, path) ?? null;
  }
}

/** Whether the normalized `path` equals `wanted` or is below it. */
function isBelow(wanted: string | undefined, path: string): boolean {
  if (wanted === undefined) return true;
  const names = splitPath(path);
  return splitPath(wanted).every((name, at) => names[at] === name);
}
