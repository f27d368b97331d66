/**
 * For programs that are not members of a cluster: finds its leader, retries what certainly did not happen, and says where an outcome is in doubt.
 * Loads neither the log nor a transport; `@octopii/core` exports the same.
 *
 * @packageDocumentation
 */
export type { CallOptions, Consistency, QueryOptions } from "../call-options.js";
export { CoreError, type CoreErrorCode, type CoreErrorOptions, isCoreError } from "../errors.js";
export type { MemberStatus, NodeRole, NodeStatus } from "../node/status.js";
export type { Operations } from "../operations/operations.js";
export type { Halt } from "../replica/halt.js";
export type { Session, SessionCallOptions } from "../sessions/session.js";
export { type CounterClient, counterClient } from "../state-machine/counter.js";
export {
  type KeyValueClient,
  keyValueClient,
  type Replicated,
} from "../state-machine/key-value-client.js";
export { isRejection, Rejection } from "../state-machine/state-machine.js";
export { type Client, type ClientOptions, type ClientParts, createClient } from "./client.js";
