/**
 * A durable Raft cluster: `@octopii/raft` on a write-ahead log, snapshot files and a transport.
 *
 * @packageDocumentation
 */

export type { OpenLog } from "./directory/storage-context.js";
export { isRaftServerError, RaftServerError, type RaftServerErrorCode } from "./errors.js";
export type { RaftServerOptions } from "./member/member-options.js";
export type { Membership } from "./membership/membership.js";
export type { MemberAddress } from "./network/peers/peers.js";
export {
  type RaftRecoveryInfo,
  type RaftRecoveryOptions,
  recoverRaftServer,
} from "./recovery/recover-raft-server.js";
export {
  type RaftServer,
  type RaftServerDependencies,
  startRaftServer,
} from "./server/raft-server.js";
export { FileSnapshotStorage } from "./storage/file-snapshot-storage.js";
export { WalLogStorage } from "./storage/wal-log-storage.js";
