/**
 * A key-value store, leases, locks, leader election, cron jobs, topics and rate limits on
 * `@octopii/store`.
 *
 * @packageDocumentation
 */

export { createCoordinator } from "./client/coordinator.js";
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
} from "./client/types.js";
export { type CronRun, withCron } from "./cron/with-cron.js";
export { CoordinationError, isCoordinationError } from "./errors.js";
export { coordination, coordinationStore } from "./module/coordination.js";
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
} from "./module/types.js";
export { type RateLimiter, type RateLimitResult, rateLimiter } from "./rate-limit/rate-limiter.js";
export { topic } from "./topics/topic.js";
export type { Topic, TopicMessage, TopicOffsets, TopicPage, TopicTypes } from "./topics/types.js";
