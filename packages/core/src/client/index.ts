/**
 * The client for programs that are not cluster members. It finds the leader, retries calls that
 * certainly failed, and reports unknown outcomes. This entry point does not load the
 * WAL. `@octopii/core` exports the same names, except for the helpers that convert errors and
 * pace retries, which only a client library needs.
 *
 * @packageDocumentation
 */

export { readCertificateDirectory, withCertificateReload } from "@octopii/certificates";
export {
  type KeyValueClient,
  keyValueClient,
} from "../machines/key-value/key-value-client.js";
export type { KeyPage } from "../machines/key-value/key-value-codec.js";
export {
  defineStateMachine,
  type StateCalls,
  type StateHandlers,
  type StateMachineDefinition,
} from "../machines/typed/define-state-machine.js";
export {
  type CreateTransportOptions,
  createTransport,
} from "../network/transport/create-transport.js";
export type { ClusterAdmin } from "../protocol/cluster-admin.js";
export {
  isCallErrorCode,
  isRetryable,
  toCallerError,
  toRpcError,
} from "../protocol/error-mapping.js";
export { RetryState } from "../protocol/retry.js";
export type { Session, SessionCallOptions } from "../protocol/session.js";
export type { BackupInfo, BackupOptions, BackupProgress, BackupTarget } from "../types/backup.js";
export type { CallOptions, Consistency, QueryOptions, Replicated } from "../types/call-options.js";
export {
  type CallErrorCode,
  CoreError,
  type CoreErrorCode,
  isCoreError,
} from "../types/errors.js";
export type { Alarm } from "../types/events.js";
export type { TransportName } from "../types/node-options.js";
export type { Halt } from "../types/state-machine.js";
export { isRejection, Rejection } from "../types/state-machine.js";
export type { MemberStatus, NodeRole, NodeStatus } from "../types/status.js";
export {
  type Client,
  type ClientDependencies,
  type ClientOptions,
  createClient,
} from "./client.js";
