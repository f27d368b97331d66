import { isBelow } from "./silent-faults.js";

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

/** An error to inject into a future operation. */
export interface PlannedFault {
  /** The error code, such as `EIO` or `ENOSPC`. */
  readonly code: string;
  /**
   * Restricts the fault to this path and the paths below it. An open file is matched by the path
   * that it was opened with. Default: all paths.
   */
  readonly path?: string;
  /** The number of matching operations that succeed before the first failure. Default: 0. */
  readonly skip?: number;
  /** The number of operations that fail. `Infinity` makes the fault permanent. Default: 1. */
  readonly times?: number;
  /** Called each time the fault triggers. */
  readonly onTrigger?: () => void;
}

/**
 * Called when an operation executes. Returns an error code to fail it, or null to let it succeed.
 */
export type FaultHook = (operation: DiskOperation, path: string) => string | null;

interface Plan {
  readonly operation: DiskOperation;
  readonly code: string;
  readonly path: string | null;
  readonly onTrigger: (() => void) | undefined;
  skip: number;
  left: number;
}

/** The errors to inject into the operations of one disk. */
export class DiskFaults {
  /** Called for each operation that no planned fault fails. */
  hook: FaultHook | null = null;
  /** The number of injected errors so far, by operation. */
  readonly triggerCounts: Partial<Record<DiskOperation, number>> = {};
  #plans: Plan[] = [];

  /** Makes a future `operation` fail. */
  plan(operation: DiskOperation, fault: PlannedFault): void {
    const { code, path = null, skip = 0, times = 1, onTrigger } = fault;
    if (times > 0) this.#plans.push({ operation, code, path, onTrigger, skip, left: times });
  }

  /** Removes all planned faults and the hook. */
  clear(): void {
    this.#plans = [];
    this.hook = null;
  }

  /** Triggers the matching fault and returns its error code, or returns null if there is none. */
  trigger(operation: DiskOperation, path: string): string | null {
    const code = this.#findErrorCode(operation, path);
    if (code !== null) this.triggerCounts[operation] = (this.triggerCounts[operation] ?? 0) + 1;
    return code;
  }

  #findErrorCode(operation: DiskOperation, path: string): string | null {
    for (const plan of this.#plans) {
      if (plan.operation !== operation || !isBelow(plan.path, path)) continue;
      if (plan.skip > 0) {
        plan.skip -= 1;
        continue;
      }
      plan.left -= 1;
      if (plan.left <= 0) this.#plans = this.#plans.filter((other) => other !== plan);
      plan.onTrigger?.();
      return plan.code;
    }
    return this.hook?.(operation, path) ?? null;
  }
}
