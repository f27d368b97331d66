/**
 * The parts from which `@octopii/core` builds its node. They may change in any release.
 *
 * @packageDocumentation
 */

export { BootstrapProtocol, type BootstrapState } from "../bootstrap/bootstrap-protocol.js";
export { AddressBook } from "../membership/address-book.js";
export { createMembership } from "../membership/membership.js";
export { Peers } from "../network/peers/peers.js";
export { SnapshotTransfers } from "../network/snapshot-transfers.js";
export { raftProtocol, TransportPeerNetwork } from "../network/transport-peer-network.js";
export { type SalvagedGroup, salvageGroup } from "../storage/salvage-group.js";
export {
  checksumBytes,
  chunkOverheadBytes,
  encodeSnapshotFile,
  type SnapshotError,
} from "../storage/snapshot-format.js";
export { readSnapshotChunks, readSnapshotHeader } from "../storage/snapshot-reader.js";
export { maxUnsyncedBytes } from "../storage/snapshot-writer.js";
export { entryTopic, type LogOutline } from "../storage/wal-log-storage.js";
