import type { Alarm } from "@octopii/core";
import type { JobTypeStatus } from "../definition/jobs.ts";
import type { ReadTransaction } from "../execution/executor/transaction.ts";
import { JobReader } from "../features/jobs/job-rows.ts";
import { readStatus } from "../features/jobs/job-table.ts";
import { listUnready } from "../schema/build-indexes.ts";
import { readManifests } from "../schema/manifest.ts";
import { formatRelease } from "../schema/release.ts";
import type { StoreParts } from "../schema/store-parts.ts";

/** A problem must last at least this long to raise its alarm, and be gone as long to clear it. */
const settleMs = 10_000;
const overdueMs = 60_000;
const stalledMs = 15 * 60_000;
/** A longer time between two checks is an outage, which does not count towards any delay. */
const maxStepMs = 2_000;
const minFailures = 3;
/** How long a dead letter counts as new. */
const newDeadLetterMs = 60_000;
const maxListedProblems = 5;

interface Problem {
  readonly type: "jobsFailing" | "jobsOverdue" | "indexFailed" | "deployStuck";
  readonly message: string;
  /** How long it must last. Default: {@link settleMs}. */
  readonly delayMs?: number;
  /** A change restarts the delay. */
  readonly progress?: number;
  /** When it ends by itself, in the monitor's time. */
  readonly endsAt?: number;
}

/** A job type at the last check. */
interface JobTypeRecord extends JobTypeStatus {
  /** The failures since it last succeeded. */
  readonly failures: number;
  /** When its number of dead letters last grew, in the monitor's time. */
  readonly deadLetterAt: number;
}

/**
 * Finds the alarms about jobs, indexes and deploys. Every member tracks the problems and the leader
 * reports them, so an election restarts no delay. Messages never quote stored values.
 */
export class HealthMonitor {
  readonly #parts: StoreParts;
  readonly #tracked = new Map<string, Problem & { raiseAt: number; seenAt: number }>();
  readonly #jobTypes = new Map<string, JobTypeRecord>();
  #replicated: readonly Problem[] = [];
  /** The last entry that `#replicated` reflects. */
  #entryId = "";
  #checkedAt = 0;
  /** The monitor's time: the sum of the intervals between checks, each at most `maxStepMs`. */
  #timeMs = 0;

  constructor(parts: StoreParts) {
    this.#parts = parts;
  }

  /** Implements `EmbeddedNodeDependencies.findAlarms`. */
  findAlarms(): Alarm[] {
    const { cluster, reads } = this.#parts;
    if (cluster.leader !== null) reads.readIfIntact((view) => this.#track(this.#find(view)));
    return (["jobsFailing", "jobsOverdue", "indexFailed"] as const).flatMap((type) => {
      const message = this.describe(type);
      return message === null ? [] : [{ type, message }];
    });
  }

  /** Returns the message of an alarm, or null. Core raises `deployStuck`, among other causes. */
  describe(type: Problem["type"]): string | null {
    if (!this.#parts.cluster.isLeader) return null;
    const messages = [...this.#tracked.values()]
      .filter((one) => one.type === type && one.seenAt >= one.raiseAt)
      .map(({ message }) => message);
    return [...new Set(messages)].slice(0, maxListedProblems).join(" ") || null;
  }

  #track(problems: readonly Problem[]): void {
    const checkedAt = this.#parts.clock.now();
    this.#timeMs += Math.min(checkedAt - this.#checkedAt, maxStepMs);
    this.#checkedAt = checkedAt;
    const now = this.#timeMs;
    for (const problem of problems) {
      const { message, progress, delayMs = settleMs, endsAt = Infinity } = problem;
      if (now > endsAt) continue;
      const key = `${message} ${progress}`;
      const raiseAt = this.#tracked.get(key)?.raiseAt ?? now + delayMs;
      this.#tracked.set(key, { ...problem, raiseAt, seenAt: now });
    }
    for (const [key, { raiseAt, seenAt }] of this.#tracked)
      if (now - seenAt > (seenAt >= raiseAt ? settleMs : 0)) this.#tracked.delete(key);
  }

  #find(view: ReadTransaction): readonly Problem[] {
    const { id } = this.#parts.machine.head;
    // Reuse the last findings until another entry is applied, so that an idle store reads no rows.
    if (id !== this.#entryId)
      this.#replicated = [...this.#findJobProblems(view), ...findSchemaProblems(view)];
    this.#entryId = id;
    return this.#replicated;
  }

  *#findJobProblems(view: ReadTransaction): Generator<Problem> {
    for (const status of readStatus(view, [])) {
      const { name, isPaused, counts, attempts, oldestWaitingMs, rateLimitedUntil } = status;
      const last = this.#jobTypes.get(name);
      const failures = countFailures(status, last);
      // The dead letters at the monitor's first check may be of any age.
      const hasNew = this.#entryId !== "" && counts.failed > (last?.counts.failed ?? 0);
      const deadLetterAt = hasNew ? this.#timeMs : (last?.deadLetterAt ?? -Infinity);
      this.#jobTypes.set(name, { ...status, failures, deadLetterAt });
      if (isPaused) continue;
      const { isClaimable, starts, hasFailedLast } = new JobReader(view).getType(name);
      const failing = {
        type: "jobsFailing",
        message: `Jobs of type ${name} are failing. Find the error with "octopii jobs list", fix its cause, and retry or delete the dead letters.`,
      } as const;
      if (this.#parts.releaseGate.manifest.jobs.get(name)?.policy.alarmOnFailure !== false) {
        if (failures >= minFailures) yield failing;
        if (counts.failed > 0) yield { ...failing, endsAt: deadLetterAt + newDeadLetterMs };
        // A type that runs rarely would take days to reach `minFailures`.
        if (hasFailedLast && counts.failed > 0)
          yield { ...failing, delayMs: overdueMs, progress: attempts.ended - attempts.failed };
      }
      const message = `Jobs of type ${name} are overdue. Start a worker for the type, raise its concurrency, or pause it.`;
      const overdue = { type: "jobsOverdue", message, delayMs: overdueMs } as const;
      if (isClaimable && counts.active === 0) yield { ...overdue, progress: attempts.ended };
      // A rate limit holds jobs back on purpose. `starts` lists the starts that count against one.
      if (oldestWaitingMs > stalledMs && starts.length === 0 && !rateLimitedUntil) yield overdue;
    }
  }
}

/** Counts failed attempts, and dead letters without an attempt, such as those of timers. */
function countFailures(
  { attempts, counts }: JobTypeStatus,
  last: JobTypeRecord | undefined,
): number {
  const failed = attempts.failed - (last?.attempts.failed ?? 0);
  const succeeded = attempts.ended - (last?.attempts.ended ?? 0) - failed;
  const deadLetters = counts.failed - (last?.counts.failed ?? 0);
  const unfinished = counts.delayed + counts.waiting + counts.active;
  const isCleanedUp = counts.failed === 0 && (deadLetters < 0 || unfinished === 0);
  // The totals at the first check do not show whether the failures or the successes came last.
  const hasRecovered = succeeded > 0 && (succeeded >= failed || last === undefined);
  if (isCleanedUp || hasRecovered) return 0;
  return (last?.failures ?? 0) + Math.max(failed, deadLetters);
}

function* findSchemaProblems(view: ReadTransaction): Generator<Problem> {
  for (const [table, { name, state }] of listUnready(view.catalog)) {
    const message = `Index ${name} of table ${table} cannot be built. Change or delete the rows that "octopii data" lists, or deploy code without the index.`;
    if (state === "failed") yield { type: "indexFailed", message };
  }
  const manifests = [...readManifests(view)];
  if (new Set(manifests.flatMap(([, all]) => all.map(formatRelease))).size <= 1) return;
  const releases = manifests.map(
    ([id, all]) => `node ${id} has ${all.map(formatRelease).join(" and ")}`,
  );
  const remedy = manifests.some(([, all]) => all.length > 1)
    ? "Start the newer server, or restart the older ones without it to finish a rollback."
    : "Finish the deploy or roll it back.";
  const message = `The members still run different releases: ${releases.join(", ")}. ${remedy}`;
  yield { type: "deployStuck", message, delayMs: stalledMs };
}
