/**
 * A durable Raft cluster: `@octopii/raft` on a write-ahead log, snapshot files and a transport.
 *
 * @packageDocumentation
 */

export type { OpenLog } from "./directory/storage-context.ts";
export { isRaftServerError, RaftServerError, type RaftServerErrorCode } from "./errors.ts";
export type { RaftServerOptions } from "./member/member-options.ts";
export type { Membership } from "./membership/membership.ts";
export type { MemberAddress } from "./network/peers/peers.ts";
export {
  type RaftRecoveryInfo,
  type RaftRecoveryOptions,
  recoverRaftServer,
} from "./recovery/recover-raft-server.ts";
export {
  type RaftServer,
  type RaftServerDependencies,
  startRaftServer,
} from "./server/raft-server.ts";
export { FileSnapshotStorage } from "./storage/file-snapshot-storage.ts";
export { WalLogStorage } from "./storage/wal-log-storage.ts";
