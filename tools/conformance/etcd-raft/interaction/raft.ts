/**
 * Re-exports what the scenarios need from the Raft package, so that the imports of its internals
 * are in one place.
 */
export type { Random } from "../../../../packages/interfaces/src/index.ts";
export {
  type Configuration,
  type ConfigurationChange,
  decodeConfiguration,
  decodeConfigurationChange,
  emptyConfiguration,
  encodeConfigurationChange,
  listMembers,
  type MemberChange,
  type Transition,
} from "../../../../packages/raft/src/configuration/index.ts";
export type {
  LogWrite,
  PeerProgress,
  RaftInput,
  RaftOutput,
  RaftStatus,
  ReadReady,
} from "../../../../packages/raft/src/core/input-output.ts";
export { RaftCore, type RaftCoreStart } from "../../../../packages/raft/src/core/raft-core.ts";
export type { Message } from "../../../../packages/raft/src/messages.ts";
export type { RaftCoreConfig, RaftCoreOptions } from "../../../../packages/raft/src/options.ts";
export type { TraceEvent } from "../../../../packages/raft/src/trace.ts";
export type {
  Entry,
  HardState,
  Index,
  Role,
  SnapshotMetadata,
  Term,
  TermRun,
} from "../../../../packages/raft/src/types.ts";
