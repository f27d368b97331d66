/**
 * What `@octopii/raft-server` and `@octopii/core` need beyond the public API. It may change in any
 * release.
 *
 * @packageDocumentation
 */

export type { DecodeOutcome } from "../configuration/bytes.ts";
export type { ConfigurationChange } from "../configuration/change.ts";
export type { Configuration } from "../configuration/configuration.ts";
export {
  decodeConfigurationChange,
  encodeConfigurationChange,
  maxChangeContextBytes,
  maxConfigurationMembers,
  readInitialVersion,
} from "../configuration/index.ts";
export type { RaftError } from "../errors.ts";
export { changeRejected } from "../node/call-errors.ts";
export { findNewestSnapshot } from "../node/load-node-start.ts";
export { type RaftNodeConfig, resolveRaftNodeOptions } from "../node/node-options.ts";
export { explainSnapshotError } from "../node/recover-group.ts";
export { replayMembership } from "../node/replay-membership.ts";
export { restoreMachine } from "../node/snapshots/restore-machine.ts";
export {
  type ChunkIterator,
  isSnapshotView,
  openChunks,
} from "../node/snapshots/snapshot-chunks.ts";
export { recoveringIndex, type SnapshotMetadata } from "../types.ts";
export { encodeMessagesWithLength } from "../wire/message-codec.ts";
