import type { LogStorage } from "../../interfaces.js";

/** An empty {@link LogStorage} with fault injection, created for each case. */
export interface LogStorageFixture {
  readonly storage: LogStorage;
  /**
   * Simulates a power failure and reopens the storage. Acknowledged writes must survive. Writes in
   * flight may be lost, and their promises may reject or never settle. With real files, kill the
   * process that holds them or drop the object without closing it.
   * @returns the reopened storage. The previous one is not used again.
   */
  crash(): Promise<LogStorage>;
  /** Advances pending work slightly. Cases crash after 0, 1, 2… steps. Default: one microtask. */
  step?(): Promise<void>;
  /** Makes the next write fail with a disk error. See {@link LogStorageSuiteOptions.faults}. */
  failWrites?(): void;
  /** Corrupts an acknowledged record of group 0 that is followed by other records. */
  corrupt?(): Promise<void>;
  /** Cleans up after the case, whether it passed or failed. */
  dispose?(): Promise<void>;
}

/** Creates the fixture of one case. */
export type LogStorageFactory = () => LogStorageFixture | Promise<LogStorageFixture>;

/** Options of {@link testLogStorage}. */
export interface LogStorageSuiteOptions {
  /** The number of crash points in each crash case. Default 12. */
  readonly crashPoints?: number;
  /** The faults that the fixture can inject. Cases for other faults are skipped. Default: none. */
  readonly faults?: readonly ("failWrites" | "corrupt")[];
}
