/**
 * Conformance suites for `LogStorage` and `SnapshotStorage` that work with any test runner, and
 * in-memory implementations of both and of `PeerNetwork`.
 *
 * @packageDocumentation
 */

export type { ConformanceCase } from "./case.js";
export type { LogStorageFactory, LogStorageFixture } from "./log-storage/harness.js";
export { type LogStorageSuiteOptions, testLogStorage } from "./log-storage/suite.js";
export {
  createMemoryLogStorage,
  type MemoryLogStorage,
  type MemoryLogStorageOptions,
} from "./memory/memory-log-storage.js";
export {
  createMemoryNetwork,
  type MemoryNetwork,
  type MemoryNetworkOptions,
} from "./memory/memory-network.js";
export {
  createMemorySnapshotStorage,
  type MemorySnapshotStorage,
} from "./memory/memory-snapshot-storage.js";
export type { SnapshotStorageFactory, SnapshotStorageFixture } from "./snapshot-storage/harness.js";
export { type SnapshotStorageSuiteOptions, testSnapshotStorage } from "./snapshot-storage/suite.js";
