/**
 * An isolated store for unit tests. It works with any test runner.
 *
 * @packageDocumentation
 */

export type { Job, JobId, JobPage, JobTypeStatus, Worker } from "./definition/jobs.ts";
export type { LiveResult } from "./definition/live.ts";
export type { CausalSession } from "./definition/store.ts";
export type { Change, WatchProgress } from "./definition/watch.ts";
export { type TestStore, testStore } from "./test-store/test-store.ts";
