/**
 * A key-value store, leases, locks, leader election, cron jobs, topics and rate limits on
 * `@octopii/store`.
 *
 * @packageDocumentation
 */

export { createCoordinator } from "./client/coordinator.ts";
export type {
  Coordinator,
  KeyValue,
  KeyValueEvent,
  Leadership,
  Lease,
  Lock,
  Permit,
  ReadWriteLock,
  Semaphore,
} from "./client/types.ts";
export { type CronRun, withCron } from "./cron/with-cron.ts";
export { CoordinationError, isCoordinationError } from "./errors.ts";
export { coordination, coordinationStore } from "./module/coordination.ts";
// The inferred type of a store that includes the module refers to these, so they need names.
export type {
  ClaimInput,
  Comparison,
  CoordinationTables,
  CoordinationTypes,
  KeyPage,
  KeyRange,
  KeyValueEntry,
  Leader,
  LeaseNotFound,
  PutInput,
  Transaction,
  TransactionResult,
} from "./module/types.ts";
export { type RateLimiter, type RateLimitResult, rateLimiter } from "./rate-limit/rate-limiter.ts";
export { topic } from "./topics/topic.ts";
export type {
  Topic,
  TopicEvent,
  TopicMessage,
  TopicOffsets,
  TopicPage,
  TopicTypes,
} from "./topics/types.ts";
