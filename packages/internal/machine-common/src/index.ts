export { boundsMs, CallCounter, sampleHandler } from "./call-counter.ts";
export { containsTemporal } from "./contains-temporal.ts";
export { defaultMessageKey } from "./default-message.ts";
export { FailureLog } from "./failure-log.ts";
export { findHandlerProblem } from "./find-handler-problem.ts";
export { findInheritedDefault } from "./find-inherited-default.ts";
export { forbidPromises, withPromiseHook } from "./io/forbid-promises.ts";
export {
  guardHandler,
  isWatchdogTimeout,
  type RunContained,
  runWatched,
} from "./io/handler-guard.ts";
export { isDebugging } from "./io/is-debugging.ts";
export { NativeDate } from "./io/native-date.ts";
export {
  allowPatches,
  chooseProtection,
  type Protection,
  protectBuiltIns,
  restoreBuiltIns,
  runBatch,
} from "./io/protect-built-ins.ts";
export {
  listMonotonicClocks,
  listRandomSources,
  listWallClocks,
  type Replacement,
  replaceProperties,
} from "./io/replace-sources.ts";
export { runContained } from "./io/run-contained.ts";
export { watchAsyncContext } from "./io/watch-async-context.ts";
export { isSameValue, revealTemporal } from "./is-same-value.ts";
export { keepWrite, type WriteKeeper } from "./keep-write.ts";
export {
  changeLogKey,
  eventsKey,
  type LiveBudget,
  type LiveOutcome,
  type LiveQueryHandle,
  type LiveQuerySource,
  liveQueryHandleKey,
} from "./live-query-handle.ts";
export { mergeOptions } from "./merge-options.ts";
export { isNewer, isSameRelease, type Release } from "./release.ts";
export { hasFields, isKept, toUnknownIssue, validateInput } from "./validate-input.ts";
