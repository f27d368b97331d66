/**
 * Raft as a pure state machine that turns inputs into outputs, for writing your own driver. The
 * types that it shares with `RaftNode` are in `@octopii/raft`.
 *
 * @packageDocumentation
 */

export type { LogStart } from "../log/raft-log.js";
export type { RaftCoreOptions } from "../options.js";
export type { TraceSink } from "../trace.js";
export type {
  Applied,
  ApplyRange,
  ChangeProbe,
  ChangeRequest,
  ChangeResult,
  FetchedEntries,
  FetchRequest,
  LogWrite,
  ProposalResult,
  RaftInput,
  RaftOutput,
  ReadReady,
  ReadRequest,
  SnapshotReport,
} from "./input-output.js";
export { RaftCore, type RaftCoreStart } from "./raft-core.js";
