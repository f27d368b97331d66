/**
 * Raft as a pure state machine that turns inputs into outputs, for writing your own driver. The
 * types that it shares with `RaftNode` are in `@octopii/raft`.
 *
 * @packageDocumentation
 */

export type { RaftCoreOptions } from "../options.ts";
export type { LogWrite, RaftInput, RaftOutput } from "./input-output.ts";
export { RaftCore, type RaftCoreStart } from "./raft-core.ts";
