/**
 * Conformance suites for `LogStorage` and `SnapshotStorage` that work with any test runner, and
 * in-memory implementations of both and of `PeerNetwork`.
 *
 * @packageDocumentation
 */

export type { PeerNetwork, SnapshotWriter, StoredLog } from "../interfaces.js";
export type { Entry, SnapshotMetadata } from "../types.js";
export type { ConformanceCase } from "./case.js";
export type { LogStorageFixture } from "./log-storage/harness.js";
export { testLogStorage } from "./log-storage/suite.js";
export { createMemoryLogStorage, type MemoryLogStorage } from "./memory/memory-log-storage.js";
export { createMemoryNetwork, type MemoryNetwork } from "./memory/memory-network.js";
export {
  createMemorySnapshotStorage,
  type MemorySnapshotStorage,
} from "./memory/memory-snapshot-storage.js";
export type { SnapshotStorageFixture } from "./snapshot-storage/harness.js";
export { testSnapshotStorage } from "./snapshot-storage/suite.js";
