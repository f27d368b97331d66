/**
 * A durable Raft cluster: `@octopii/raft` on a write-ahead log, snapshot files and a transport.
 *
 * @packageDocumentation
 */

export type { Membership } from "./membership/membership.js";
export type { MemberAddress } from "./network/peers/peers.js";
export {
  type RaftServer,
  type RaftServerDependencies,
  type RaftServerOptions,
  startRaftServer,
} from "./server/raft-server.js";
export { type RaftRecoveryOptions, recoverRaftServer } from "./server/recover-raft-server.js";
export { FileSnapshotStorage } from "./storage/file-snapshot-storage.js";
export type { RaftRecoveryInfo } from "./storage/salvage-group.js";
export { WalLogStorage } from "./storage/wal-log-storage.js";
