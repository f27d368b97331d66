/**
 * An isolated store for unit tests. It works with any test runner.
 *
 * @packageDocumentation
 */

export type { Job, JobId, JobPage, JobTypeStatus, Worker } from "./definition/jobs.js";
export type { LiveResult } from "./definition/live.js";
export type { CausalSession } from "./definition/store.js";
export type { Change, WatchProgress } from "./definition/watch.js";
export { type TestStore, testStore } from "./test-store/test-store.js";
