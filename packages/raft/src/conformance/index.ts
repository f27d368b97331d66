/**
 * Conformance suites for `LogStorage` and `SnapshotStorage` that work with any test runner, and
 * in-memory implementations of both and of `PeerNetwork`.
 *
 * @packageDocumentation
 */

export type { PeerNetwork, SnapshotWriter, StoredLog } from "../interfaces.ts";
export type { Entry, SnapshotMetadata } from "../types.ts";
export type { ConformanceCase } from "./case.ts";
export type { LogStorageFixture } from "./log-storage/harness.ts";
export { testLogStorage } from "./log-storage/suite.ts";
export { createMemoryLogStorage, type MemoryLogStorage } from "./memory/memory-log-storage.ts";
export { createMemoryNetwork, type MemoryNetwork } from "./memory/memory-network.ts";
export {
  createMemorySnapshotStorage,
  type MemorySnapshotStorage,
} from "./memory/memory-snapshot-storage.ts";
export type { SnapshotStorageFixture } from "./snapshot-storage/harness.ts";
export { testSnapshotStorage } from "./snapshot-storage/suite.ts";
