import type { DiskOperation } from "./faults.ts";
import type { DiskDevice } from "./simulated-disk.ts";

/** The part of the file system that an open file or lock uses. */
export interface DiskAccess {
  readonly disk: DiskDevice;
  /** Decrements the count of open handles. */
  closeHandle(): void;
  /**
   * Runs an operation on the disk. The promise settles in an event of the process, and never
   * settles after the process has died.
   * @param onFault - Applies the side effects of an injected fault before the operation rejects.
   */
  run<T>(
    operation: DiskOperation,
    path: string,
    execute: () => T,
    durable?: boolean,
    onFault?: () => void,
  ): Promise<T>;
}
