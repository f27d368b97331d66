import type { SnapshotStorage } from "../../interfaces.js";
import type { GroupId, Index } from "../../types.js";

/** An empty {@link SnapshotStorage} with fault injection, created for each case. */
export interface SnapshotStorageFixture {
  readonly storage: SnapshotStorage;
  /**
   * Simulates a power failure and reopens the storage. Calls in flight may reject or never settle.
   * @returns the reopened storage. The previous one is not used again.
   */
  crash(): Promise<SnapshotStorage>;
  /** Advances pending work slightly. Cases crash after 0, 1, 2… steps. Default: one microtask. */
  step?(): Promise<void>;
  /** Corrupts the data of a complete snapshot. See {@link SnapshotStorageSuiteOptions.faults}. */
  corrupt?(group: GroupId, index: Index): Promise<void>;
  /** Cleans up after the case, whether it passed or failed. */
  dispose?(): Promise<void>;
}

/** Creates the fixture of one case. */
export type SnapshotStorageFactory = () => SnapshotStorageFixture | Promise<SnapshotStorageFixture>;

/** Options of {@link testSnapshotStorage}. */
export interface SnapshotStorageSuiteOptions {
  /** The number of crash points in each crash case. Default 12. */
  readonly crashPoints?: number;
  /** Size of the large snapshot. Default 1 MiB. */
  readonly largeBytes?: number;
  /** The faults that the fixture can inject. Cases for other faults are skipped. Default: none. */
  readonly faults?: readonly "corrupt"[];
}
