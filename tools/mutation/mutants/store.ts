import type { Mutant } from "../mutant.js";

/** Mutants of @octopii/store and @octopii/coordination. */
export const storeMutants: readonly Mutant[] = [
  {
    name: "apply an entry without the predecessor check",
    file: "packages/extensions/store/src/data/machine/store-machine.ts",
    patches: [{ find: "entry.predecessor !== head.id", replace: "false" }],
    profile: "store-leaders",
  },
  {
    name: "release a command's result before its entry commits",
    file: "packages/extensions/store/src/execution/executor/executor.ts",
    patches: [
      {
        find: "queued.hasThrown = false;",
        replace: "queued.hasThrown = false; queued.resolve(queued.result as never);",
      },
    ],
    profile: "store-leaders",
  },
  {
    name: "run a retried batch of commands again",
    file: "packages/extensions/store/src/execution/requests/run-batch.ts",
    patches: [
      { find: "const recorded =", replace: "const recorded = !isResumed ? undefined :" },
      { find: "return results &&", replace: "return undefined &&" },
    ],
    profile: "store-leaders",
  },
  {
    name: "resume a retried batch after its recorded calls",
    file: "packages/extensions/store/src/execution/requests/run-batch.ts",
    patches: [{ find: "if (recorded !== undefined && !isResumed)", replace: "if (false)" }],
    tests: ["remote/long-batches"],
  },
  {
    name: "fire a timer that is no longer queued",
    file: "packages/extensions/store/src/features/timers/timer-runner.ts",
    patches: [
      { find: "(isQueued(tx, timer) ? work(tx) : undefined)", replace: "work(tx)" },
      {
        find: "readInput(tx, id)",
        replace: "this.#parts.reads.read((view) => readInput(view, id))",
      },
    ],
    profile: "store",
  },
  {
    name: "forget the attempts of a timer that ended its process",
    file: "packages/extensions/store/src/features/timers/timer-runner.ts",
    patches: [{ find: "isSuspect ? { ...counted, isSuspect } : counted", replace: "timer.row" }],
    profile: "store-crashes",
  },
  {
    name: "run a command that ended a process again without the guard",
    file: "packages/extensions/store/src/node/serve-calls.ts",
    patches: [{ find: "runGuarded, clock, inRetry", replace: "runCommand, clock, undefined" }],
    profile: "store-crashes",
  },
  {
    name: "run a command that ended two processes on a third",
    file: "packages/extensions/store/src/node/batch-claims.ts",
    patches: [{ find: "if (!isFree)", replace: "if (false)" }],
    profile: "store-crashes",
  },
  {
    name: "remove a failed job from its queue",
    file: "packages/extensions/store/src/features/jobs/claims.ts",
    patches: [{ find: "else fail(writer,", replace: "else complete(writer," }],
    profile: "store",
  },
  {
    name: "let a former attempt end a job",
    file: "packages/extensions/store/src/features/jobs/claims.ts",
    patches: [{ find: " && job.token === token ? job", replace: " ? job" }],
    profile: "store-jobs",
  },
  {
    name: "complete a job without its lease",
    file: "packages/extensions/store/src/features/jobs/job-feature.ts",
    patches: [
      {
        find: "if (job === undefined || job.isCancelled) throw",
        replace: "if (job?.isCancelled) throw",
      },
    ],
    profile: "store-jobs",
  },
  {
    name: "make a dead letter of a job that lost its worker",
    file: "packages/extensions/store/src/features/jobs/claims.ts",
    patches: [{ find: "else if (isFinal) writer", replace: "else if (interruptions > 0) writer" }],
    profile: "store-jobs",
  },
  {
    name: "commit a dead letter before its command",
    file: "packages/extensions/store/src/features/jobs/run-dead-letter-command.ts",
    patches: [{ find: "!tryCommand(parts, tx, command, read())", replace: "true" }],
    profile: "store-jobs",
  },
  {
    name: "start a job beside an earlier one of its group",
    file: "packages/extensions/store/src/features/jobs/job-rows.ts",
    patches: [{ find: 'if (this.#isHeld(id, row)) row.state = "blocked";', replace: "" }],
    profile: "store-jobs",
  },
  {
    name: "apply the concurrency of a job type to each claim",
    file: "packages/extensions/store/src/features/jobs/job-rows.ts",
    patches: [{ find: ' - getCount(type, "active");', replace: ";" }],
    profile: "store-jobs",
  },
  {
    name: "halve the period of a job type's rate limit",
    file: "packages/extensions/store/src/features/jobs/rate-limit.ts",
    patches: [{ find: "if (at + durationMs > now)", replace: "if (at + durationMs / 2 > now)" }],
    profile: "store-jobs",
  },
  {
    name: "run a job's command without its lease",
    file: "packages/extensions/store/src/execution/requests/run-batch.ts",
    patches: [{ find: "if (lease !== undefined) run(", replace: "if (lease === null) run(" }],
    profile: "store-jobs",
  },
  {
    name: "ignore the rate limit of a group",
    file: "packages/extensions/store/src/features/jobs/job-groups.ts",
    patches: [{ find: "recordStarts(this.edit(id), rateLimit, now, 1)", replace: "this.edit(id)" }],
    profile: "store-jobs",
  },
  {
    name: "resume a feed at its first position after a failure",
    file: "packages/extensions/store/src/features/feed/feed-client.ts",
    patches: [{ find: "group, after, pages }", replace: "group, request: { after }, pages }" }],
    profile: "store",
  },
  {
    name: "report a watch's progress one revision early",
    file: "packages/extensions/store/src/features/feed/feed-session.ts",
    patches: [{ find: "this.#feed.revision,", replace: "this.#feed.revision + 1," }],
    profile: "store",
  },
  {
    name: "report progress to a watch with unsent changes",
    file: "packages/extensions/store/src/features/feed/feed-client.ts",
    patches: [{ find: " || skipped.has(watch.id)", replace: "" }],
    tests: ["feed/progress"],
  },
  {
    name: "skip the rest of a revision when a watch's buffer is full",
    file: "packages/extensions/store/src/features/feed/feed.ts",
    patches: [{ find: "{ revision, rowKey: lastKey }", replace: "{ revision }" }],
    tests: ["feed/progress"],
  },
  {
    name: "miss a range that ends after those to its right",
    file: "packages/internal/common/src/range-index.ts",
    patches: [{ find: "left !== null && left.maxTo > node.maxTo", replace: "false" }],
    tests: ["range-index"],
  },
  {
    name: "send keep-alives behind the application's commands",
    file: "packages/extensions/coordination/src/client/lease-keeper.ts",
    patches: [{ find: "this.#ttlMs, reserved: true", replace: "this.#ttlMs" }],
    tests: ["overload"],
  },
  {
    name: "serve the executor's lanes without charging them",
    file: "packages/extensions/store/src/execution/executor/executor.ts",
    patches: [{ find: "this.#queue.charge(cost);", replace: "" }],
    tests: ["executor"],
  },
  {
    name: "let the latest clock set the store time",
    file: "packages/core/src/cluster/time/cluster-clock.ts",
    patches: [
      { find: "const index = ranges.length >> 1;", replace: "const index = 0;" },
      { find: "sort((a, b) => a - b)[index] ?? Infinity", replace: "at(99) ?? Infinity" },
    ],
    profile: "store-clocks",
  },
  {
    name: "subtract the time without a leader from a lease",
    file: "packages/extensions/coordination/src/module/lease-clock.ts",
    patches: [
      {
        find: "downtimeMs + context.now - checkpointAt",
        replace: "downtimeMs - context.now + checkpointAt",
      },
    ],
    tests: ["lease-time"],
  },
  {
    name: "run a command on older code than its caller's",
    file: "packages/extensions/store/src/schema/release-gate.ts",
    patches: [
      {
        find: "if (!isNewer(caller, this.release)) return null;",
        replace: "if ((caller.version ?? 0) <= this.release.version) return null;",
      },
    ],
    profile: "store",
  },
  {
    name: "treat a damaged row as missing",
    file: "packages/extensions/store/src/data/machine/checked-rows.ts",
    patches: [
      {
        find: "if (this.isOpen) this.#report(describeReadError(error));",
        replace: "if (this.isOpen) return undefined as never;",
      },
    ],
    tests: ["damaged-rows"],
    profile: "store-rows",
  },
  {
    name: "publish a snapshot whose rows do not match their sum",
    file: "packages/extensions/store/src/data/machine/checked-rows.ts",
    patches: [{ find: "unreadSum !== 0", replace: "false" }],
    tests: ["damaged-rows"],
    profile: "store-rows",
  },
  {
    name: "ignore the sum at the end of a scrub",
    file: "packages/extensions/store/src/data/machine/checked-rows.ts",
    patches: [{ find: "this.#scrubbedSum !== this.#sum", replace: "false" }],
    tests: ["damaged-rows"],
  },
  {
    name: "halt at an entry that hits a damaged row",
    file: "packages/core/src/replication/command-applier.ts",
    patches: [
      { find: "if (signal.aborted) return { damage", replace: "if (false) return { damage" },
    ],
    profile: "store-rows",
  },
  {
    name: "end a repair without replaying the log",
    file: "packages/core/src/replication/replicated-state-machine.ts",
    patches: [{ find: "applied !== getEnd(); )", replace: "applied < 0; )" }],
    profile: "store-rows",
  },
  {
    name: "apply the shortest TTL that a member declares",
    file: "packages/extensions/store/src/schema/derive-schema.ts",
    patches: [{ find: "Math.max(table.ttlMs, ttlMs)", replace: "Math.min(table.ttlMs, ttlMs)" }],
    profile: "deploys",
  },
  {
    name: "drop the fields of another release that a write passes back",
    file: "packages/extensions/store/src/data/tables/validate-row.ts",
    patches: [{ find: "  return row;", replace: "  return output;" }],
    profile: "deploys",
  },
  {
    name: "leave the jobs of an undeclared type in their queue",
    file: "packages/extensions/store/src/features/jobs/job-scheduler.ts",
    patches: [
      { find: "this.#isUndeclared(name) ? queuedStates : []", replace: "queuedStates.slice(3)" },
    ],
    profile: "deploys",
  },
  {
    name: "keep a row's old index entry",
    file: "packages/extensions/store/src/data/tables/write-row.ts",
    patches: [{ find: "access.write(key, undefined);", replace: "void 0;" }],
    profile: "store-tables",
  },
  {
    name: "commit a duplicate in a unique index",
    file: "packages/extensions/store/src/data/tables/write-row.ts",
    patches: [
      {
        find: "if (conflict !== null) {",
        replace: "if (conflict !== null && !index.isUnique) {",
      },
    ],
    profile: "store-tables",
  },
  {
    name: "maintain only the indexes that are ready",
    file: "packages/extensions/store/src/data/tables/write-row.ts",
    patches: [
      {
        find: "of storedTable.indexes)",
        replace: 'of storedTable.indexes.filter((one) => one.state === "ready"))',
      },
    ],
    profile: "store-tables",
  },
  {
    name: "skip a row between two steps of an index build",
    file: "packages/extensions/store/src/schema/build-indexes.ts",
    patches: [{ find: "isAtEnd = false;", replace: "isAtEnd = false; from = rowKey + '\\0';" }],
    profile: "store-tables",
  },
  {
    name: "keep the rows of a removed index",
    file: "packages/extensions/store/src/schema/build-indexes.ts",
    patches: [{ find: "if (tx.isLarge) return;", replace: "if (tx.isLarge) break;" }],
    profile: "store-tables",
  },
  {
    name: "let an expired row hold its unique values",
    file: "packages/extensions/store/src/data/tables/write-row.ts",
    patches: [{ find: "if (isPresent(access, owner)) return", replace: "if (owner) return" }],
    profile: "store-tables",
  },
  {
    name: "show an expired row until it is deleted",
    file: "packages/extensions/store/src/data/tables/row-range.ts",
    patches: [{ find: " && expiresAt > access.now;", replace: ";" }],
    profile: "store-tables",
  },
  {
    name: "ignore the absent keys that a live query has read",
    file: "packages/extensions/store/src/features/feed/read-set.ts",
    patches: [
      {
        find: "this.recorded.keys.add(key)",
        replace: "if (this.#rows.get(key)) this.recorded.keys.add(key)",
      },
    ],
    profile: "store-tables",
  },
  {
    name: "ignore the ranges that a live query has scanned",
    file: "packages/extensions/store/src/features/feed/read-set.ts",
    patches: [{ find: "} finally {", replace: "} finally { if (false)" }],
    profile: "store-tables",
  },
  {
    name: "serve a causal session from a node that is behind it",
    file: "packages/extensions/store/src/remote/client/causal-session.ts",
    patches: [{ find: "if (isBefore(position, this.required)) return false;", replace: "" }],
    tests: ["remote/causal-sessions"],
    profile: "store-leaders",
  },
  {
    name: "compare only the revision in a causal session",
    file: "packages/extensions/store/src/remote/client/causal-session.ts",
    patches: [{ find: " || (a.revision === b.revision && a.entries < b.entries)", replace: "" }],
    tests: ["remote/causal-sessions"],
    profile: "store-leaders",
  },
  {
    name: "hand a lock over without a new fencing token",
    file: "packages/extensions/coordination/src/module/locks.ts",
    patches: [
      {
        find: "grantWaiters(context, name);",
        replace:
          "grantWaiters({ ...context, db, revision: claim.token || context.revision }, name);",
      },
    ],
    profile: "store-locks",
  },
  {
    name: "grant a semaphore one permit too many",
    file: "packages/extensions/coordination/src/module/locks.ts",
    patches: [{ find: "group.count < mode", replace: "group.count <= mode" }],
    profile: "store-locks",
  },
  {
    name: "let a reader join a writer",
    file: "packages/extensions/coordination/src/module/locks.ts",
    patches: [{ find: ' && holder.group.mode === "read"', replace: "" }],
    profile: "store-locks",
  },
  {
    name: "commit the repeats of a migration that gets stuck later",
    file: "packages/extensions/store/src/schema/migration-run.ts",
    patches: [{ find: " || progress?.repeats === 2", replace: "" }],
    tests: ["schema/migration-progress"],
  },
  {
    name: "count a stall as the slowness of a lane",
    file: "packages/extensions/store/src/execution/requests/admission.ts",
    patches: [{ find: "if (this.#hasRun) lane.elapsedMs", replace: "lane.elapsedMs" }],
    tests: ["admission"],
  },
];
