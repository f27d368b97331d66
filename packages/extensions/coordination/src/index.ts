/**
 * A key-value store, leases, locks, leader election, cron jobs, topics and rate limits on
 * `@octopii/store`.
 *
 * @packageDocumentation
 */

export { createCoordinator } from "./client/coordinator.js";
export type {
  AcquireOptions,
  Coordinator,
  CoordinatorDependencies,
  KeyValue,
  KeyValueEvent,
  Leadership,
  Lease,
  LeaseOptions,
  Lock,
  Permit,
  ReadWriteLock,
  Semaphore,
  WatchOptions,
} from "./client/types.js";
export { type CronJob, type CronRun, withCron } from "./cron/with-cron.js";
export { CoordinationError, type CoordinationErrorCode, isCoordinationError } from "./errors.js";
export { coordination, coordinationStore } from "./module/coordination.js";
export type {
  Comparison,
  CoordinationTypes,
  KeyPage,
  KeyRange,
  KeyValueEntry,
  Leader,
  Transaction,
  TransactionOperation,
  TransactionResult,
  Value,
} from "./module/types.js";
export {
  type RateLimiter,
  type RateLimiterOptions,
  type RateLimitRequest,
  type RateLimitResult,
  rateLimiter,
} from "./rate-limit/rate-limiter.js";
export { topic } from "./topics/topic.js";
export type {
  Topic,
  TopicCommit,
  TopicMessage,
  TopicOffsets,
  TopicOptions,
  TopicPage,
  TopicRange,
  TopicSeek,
  TopicStart,
  TopicTypes,
} from "./topics/types.js";
