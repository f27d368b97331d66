/**
 * What `@octopii/raft-server` and `@octopii/core` need beyond the public API. It may change in any
 * release.
 *
 * @packageDocumentation
 */

export type { DecodeOutcome } from "../configuration/bytes.js";
export type { ConfigurationChange } from "../configuration/change.js";
export type { Configuration } from "../configuration/configuration.js";
export {
  decodeConfigurationChange,
  encodeConfigurationChange,
  maxChangeContextBytes,
  maxConfigurationMembers,
  readInitialVersion,
} from "../configuration/index.js";
export type { RaftError } from "../errors.js";
export { changeRejected } from "../node/call-errors.js";
export { findNewestSnapshot } from "../node/load-node-start.js";
export { type RaftNodeConfig, resolveRaftNodeOptions } from "../node/node-options.js";
export { explainSnapshotError } from "../node/recover-group.js";
export { replayMembership } from "../node/replay-membership.js";
export { restoreMachine } from "../node/snapshots/restore-machine.js";
export {
  type ChunkIterator,
  isSnapshotView,
  openChunks,
} from "../node/snapshots/snapshot-chunks.js";
export { recoveringIndex, type SnapshotMetadata } from "../types.js";
