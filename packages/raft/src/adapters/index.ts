/**
 * Raft's dependencies on a write-ahead log, files and a transport, for hosts that wire a node
 * themselves, as `@octopii/core` does. Prefer `startRaftServer`, which also decides who may connect
 * and when a node may vote.
 *
 * @packageDocumentation
 */

export {
  KnownPeers,
  type StorageIdentity,
  type StorageReport,
} from "../network/peers/known-peers.js";
export { Peers } from "../network/peers/peers.js";
export { SnapshotTransfers } from "../network/snapshot-transfers.js";
export { raftProtocol, TransportPeerNetwork } from "../network/transport-peer-network.js";
export { FileSnapshotStorage } from "../storage/file-snapshot-storage.js";
export { type SalvagedGroup, type SalvagedLog, salvageGroup } from "../storage/salvage-group.js";
export {
  checksumBytes,
  chunkOverheadBytes,
  encodeSnapshotFile,
  type SnapshotError,
} from "../storage/snapshot-format.js";
export { readSnapshotChunks, readSnapshotHeader } from "../storage/snapshot-reader.js";
export { maxUnsyncedBytes } from "../storage/snapshot-writer.js";
export {
  entryTopic,
  type LogOutline,
  type LogStorageWal,
  WalLogStorage,
} from "../storage/wal-log-storage.js";
