import {
  arrayOf,
  aString,
  between,
  checkArgument,
  checkOptions,
  getBackoffMs,
  integer,
  maxTimerMs,
  oneOf,
  PendingWork,
  settlesWithin,
  sleep,
} from "@octopii/common";
import type { Timer } from "@octopii/interfaces";
import { bindAll } from "../../definition/callers.ts";
import type { ModuleDefinition } from "../../definition/definition.ts";
import { createUnavailableError, isStoreError, StoreError } from "../../definition/errors.ts";
import { getPolicy } from "../../definition/job-settings.ts";
import type { JobDefinition, Worker, WorkerOptions } from "../../definition/jobs.ts";
import { pollCommand } from "../../execution/requests/batch.ts";
import type { CallerRelease } from "../../schema/release.ts";
import { type AttemptHost, JobAttempt, type JobConnection } from "./job-attempt.ts";
import { JobStarter } from "./job-starter.ts";
import {
  type Claim,
  createLeaseLostError,
  createResultError,
  maxJobsPerCall,
  type Renewal,
  type SyncRequest,
  type SyncResponse,
} from "./protocol.ts";
import { describeFailure } from "./shared.ts";

/** What a worker knows about one job type. */
interface Slots {
  readonly name: string;
  /** The slots that neither run a job nor wait for a claim. */
  free: number;
  /** Whether the last claim has left jobs. If not, the worker polls for the type. */
  hasMore: boolean;
  /** Set for a while after the leader has refused a claim because of a deploy. */
  isRefused: boolean;
}

type Loop = "poll" | "claim" | ReportLoop;
/**
 * A leader refuses a whole call for one Temporal value if it does not know the time zone. Attempts
 * with such values use calls of their own, so that they delay no others.
 */
type ReportLoop = "sync" | "temporal";

const defaultConcurrency = 16;
const maxConcurrency = 10_000;
/** How long `close()` waits for the next release of aborted jobs, which needs a quorum. */
const maxReleaseMs = 1_000;
/** How long a closing worker reports ended jobs, and then aborted ones. Covers an election. */
const maxReportMs = 5_000;
const maxReportBytes = 32 * 1024;
const renewalsPerLease = 4;
const progressDelayMs = 100;
const minRetryDelayMs = 100;
const maxRetryDelayMs = 2_000;
/** Elections and deploys also make calls fail, so shorter outages are not logged. */
const quietFailureMs = 15_000;

const optionRules = {
  names: arrayOf(aString),
  concurrency: integer(1, maxConcurrency),
  closeTimeoutMs: between(0, maxTimerMs),
};

/**
 * Runs jobs on a node or a client. One call at a time reports the attempts that have ended, and
 * claims jobs of the types that have a backlog. A long poll claims those of the other types.
 *
 * Two overlapping calls were measured to be no faster than one.
 */
export class JobWorker implements Worker {
  readonly #host: AttemptHost;
  readonly #types = new Map<string, Slots>();
  /** The attempts whose leases it renews: from their claim until the leader has their report. */
  readonly #attempts = new Set<JobAttempt>();
  readonly #unreported = new Set<JobAttempt>();
  /** Counts the unreported attempts and the calls in flight. `close()` waits for them. */
  readonly #work = new PendingWork();
  /** Counts the attempts that occupy a slot. */
  readonly #running = new PendingWork();
  readonly #stopping = new AbortController();
  readonly #stopped = new AbortController();
  readonly #closeTimeoutMs: number;
  #closing: Promise<void> | null = null;
  readonly #starter: JobStarter;
  readonly #id: number;
  /** The poll in flight. */
  #poll: { readonly types: ReadonlySet<Slots>; isEnding: boolean } | null = null;
  readonly #polling = new PendingWork();
  #isAwake = false;
  readonly #syncing = new Set<ReportLoop>();
  #maxReports = maxJobsPerCall;
  #renewal: { readonly timer: Timer; readonly at: number } | null = null;
  /**
   * The retries of each loop that is failing, and when to log that. They are tracked separately,
   * because an outdated worker's reports succeed while its claims fail.
   */
  readonly #failures = new Map<Loop, { retries: number; warnAt: number }>();

  /** @throws {TypeError} `OCTOPII_INVALID_ARGUMENT`. */
  constructor(
    definition: ModuleDefinition,
    options: WorkerOptions,
    connection: JobConnection,
    release: CallerRelease,
    defaultCloseTimeoutMs = 30_000,
  ) {
    const { jobs } = definition;
    checkOptions("worker", options, optionRules);
    const { names = Object.keys(jobs), closeTimeoutMs = defaultCloseTimeoutMs } = options;
    for (const name of names) {
      checkArgument("worker", "each of options.names", name, oneOf(...Object.keys(jobs)));
      const { concurrency } = getPolicy(jobs[name] as JobDefinition);
      const byDefault = concurrency === Infinity ? defaultConcurrency : concurrency;
      const free = options.concurrency ?? Math.min(byDefault, maxConcurrency);
      this.#types.set(name, { name, free, hasMore: false, isRefused: false });
    }

    this.#starter = new JobStarter(connection);
    this.#id = connection.random.uint32();
    this.#closeTimeoutMs = closeTimeoutMs;
    this.#host = {
      ...connection,
      release,
      jobs,
      queries: bindAll(definition.queries, connection.query),
      bindCommands: (call) => bindAll(definition.commands, call),
      onProgress: () => this.#renewWithin(progressDelayMs),
      onEnded: (attempt) => this.#onEnded(attempt),
    };
  }

  get isStopped(): boolean {
    return this.#stopped.signal.aborted;
  }

  get isBusy(): boolean {
    return this.#attempts.size > 0;
  }

  claims(name: string): boolean {
    return this.#types.has(name) && !this.#stopping.signal.aborted;
  }

  start(): void {
    if (this.#types.size > 0) this.#wake();
  }

  close(): Promise<void> {
    this.#closing ??= this.#close();
    return this.#closing;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  /** Aborts the running jobs and makes no further call. Their leases then expire. */
  abandon(): void {
    this.#stopping.abort();
    this.#stopped.abort();
    this.#renewal?.timer.cancel();
    this.releaseAll();
    for (const attempt of this.#attempts) this.#forget(attempt);
  }

  async #close(): Promise<void> {
    const { clock, scheduler } = this.#host;
    const waitFor = async (work: PendingWork, timeoutMs: number) =>
      work.isIdle || settlesWithin(work.waitUntilIdle(), Math.max(0, timeoutMs), scheduler);
    const deadline = clock.now() + this.#closeTimeoutMs;
    this.#stopping.abort();
    this.#endPoll();
    // The poll may have claimed jobs, which must be handed back too.
    const polled = waitFor(this.#polling, maxReleaseMs);
    await waitFor(this.#running, this.#closeTimeoutMs);
    await waitFor(this.#work, Math.min(deadline - clock.now(), maxReportMs));
    this.releaseAll();
    await polled;
    // Releasing many jobs takes many calls, so keep waiting while those succeed.
    const releaseDeadline = clock.now() + maxReportMs;
    for (let left = Infinity; this.#attempts.size < left && clock.now() < releaseDeadline;) {
      left = this.#attempts.size;
      await waitFor(this.#work, maxReleaseMs);
    }
    this.abandon();
  }

  /** Aborts the running jobs and hands them back. */
  releaseAll(): void {
    const reason = new StoreError("OCTOPII_CLOSED", "The worker is closing.");
    for (const attempt of this.#attempts) attempt.stop("released", reason);
  }

  async #runPoll(types: readonly Slots[]): Promise<void> {
    this.#poll = { types: new Set(types), isEnding: false };
    this.#polling.begin();
    try {
      await this.#sync("poll", [], types);
    } catch (error) {
      await this.#backOff("poll", error, this.#stopping.signal);
    }
    this.#poll = null;
    this.#polling.end();
    this.#wake();
  }

  /** Makes the leader respond to the poll. If this call fails, the poll soon ends by itself. */
  #endPoll(): void {
    if (this.#poll === null || this.#poll.isEnding) return;
    this.#poll.isEnding = true;
    this.#sync("poll", [], []).catch(() => undefined);
  }

  async #backOff(loop: Loop, error: unknown, signal: AbortSignal): Promise<void> {
    const { clock, scheduler, logger } = this.#host;
    if (signal.aborted) return;
    const now = clock.now();
    const failure = this.#failures.getOrInsert(loop, { retries: 0, warnAt: now + quietFailureMs });
    if (now >= failure.warnAt) {
      logger.warn({ error }, "Worker cannot claim or report jobs; retrying");
      failure.warnAt = now + 4 * quietFailureMs;
    }
    await sleep(
      scheduler,
      getBackoffMs(failure.retries++, minRetryDelayMs, maxRetryDelayMs),
      signal,
    );
  }

  /** Waits for the next turn, so that the reports of short jobs share a call. */
  #wake(): void {
    if (this.#isAwake) return;
    this.#isAwake = true;
    this.#host.scheduler.nextTurn(() => {
      this.#isAwake = false;
      if (!this.isStopped) this.#startCalls();
    });
  }

  #startCalls(): void {
    const open = [...this.#types.values()].filter(
      ({ free, isRefused }) => free > 0 && !isRefused && !this.#stopping.signal.aborted,
    );
    // Poll before reporting, because ending a job may unblock its group or a concurrency limit.
    const idle = open.filter((type) => !type.hasMore && !this.#poll?.types.has(type));
    if (idle.length > 0 && this.#poll === null) void this.#runPoll(idle);
    else if (idle.length > 0) this.#endPoll();
    const types = open.filter(({ hasMore }) => hasMore);
    void this.#runSync("temporal", []);
    void this.#runSync("sync", types);
  }

  async #runSync(loop: ReportLoop, types: readonly Slots[]): Promise<void> {
    if (this.#syncing.has(loop)) return;
    const attempts = this.#takeReports(loop === "temporal");
    if (attempts.length + types.length === 0) return;
    this.#syncing.add(loop);
    this.#work.begin();
    try {
      await this.#sync(loop, attempts, types);
    } catch (error) {
      if (isStoreError(error, "OCTOPII_TOO_LARGE")) this.#shrinkReports(attempts);
      const { signal } = attempts.length > 0 ? this.#stopped : this.#stopping;
      await this.#backOff(loop, error, signal);
    }
    for (const attempt of attempts) if (this.#attempts.has(attempt)) this.#unreported.add(attempt);
    this.#syncing.delete(loop);
    this.#work.end();
    this.#wake();
  }

  #takeReports(hasTemporal: boolean): JobAttempt[] {
    const attempts: JobAttempt[] = [];
    let bytes = 0;
    for (const attempt of this.#unreported) {
      if (attempts.length === this.#maxReports || bytes >= maxReportBytes) break;
      if (attempt.hasTemporal !== hasTemporal) continue;
      const { result, error, stack } = attempt.ending ?? {};
      bytes += (result?.length ?? 0) + (error?.message.length ?? 0) + (stack?.length ?? 0);
      attempts.push(attempt);
      this.#unreported.delete(attempt);
    }
    return attempts;
  }

  /** Adapts to a small `maxEntryBytes`: with fewer reports, and then without a result or stack. */
  #shrinkReports(attempts: readonly JobAttempt[]): void {
    const [first] = attempts;
    const result = first?.ending?.result;
    if (attempts.length > 1) this.#maxReports = attempts.length >> 1;
    else if (first !== undefined && result !== undefined)
      first.ending = {
        outcome: "completed",
        error: describeFailure(createResultError(result.length)),
      };
    else if (first?.ending) first.ending = { ...first.ending, stack: undefined };
  }

  async #sync(loop: Loop, attempts: readonly JobAttempt[], types: readonly Slots[]): Promise<void> {
    const { clock, command } = this.#host;
    const request: SyncRequest = {
      release: this.#host.release,
      worker: this.#id,
      reports: attempts.map(({ report }) => report),
      claims: types.map(({ name, free }) => [name, Math.min(free, maxJobsPerCall)]),
    };
    const addSlots = (sign: number): void => {
      for (const [name, count] of request.claims)
        (this.#types.get(name) as Slots).free += sign * count;
    };
    addSlots(-1);
    const sentAt = clock.now();
    const call =
      loop === "poll"
        ? command(pollCommand, request, { signal: this.#stopped.signal })
        : command("$jobs.sync", request);
    const response = (await call.finally(() => addSlots(1))) as SyncResponse | null;
    this.#failures.delete(loop);
    if (response === null) return;
    for (const [index, state] of response.states.entries()) {
      attempts[index]?.logReport(state);
      this.#forget(attempts[index] as JobAttempt);
    }
    const refused: Slots[] = [];
    for (const [index, type] of types.entries()) {
      const claim = response.claims[index];
      type.hasMore = claim ? claim.hasMore : false;
      if (claim) this.#startAll(type, claim, sentAt);
      else if (claim !== false) refused.push(type);
    }
    if (refused.length > 0) void this.#claimLater(refused);
    else if (types.length > 0) this.#failures.delete("claim");
  }

  /** Suspends the claims of some types, without delaying reports or the other types. */
  async #claimLater(types: readonly Slots[]): Promise<void> {
    const message = "The worker's code is older or newer than the leader's. Finish the deploy.";
    for (const type of types) type.isRefused = true;
    await this.#backOff("claim", createUnavailableError(message), this.#stopping.signal);
    for (const type of types) type.isRefused = false;
    this.#wake();
  }

  #startAll(type: Slots, claim: Claim, sentAt: number): void {
    if (claim.jobs.length === 0 || this.#stopped.signal.aborted) return;
    // Move this type to the end. The leader stops claiming at a size limit, so a fixed order would
    // starve the last types.
    this.#types.delete(type.name);
    this.#types.set(type.name, type);
    const now = this.#host.clock.now();
    // The lease may have started as soon as the call was sent.
    this.#renewWithin(Math.max(0, sentAt + claim.leaseMs / renewalsPerLease - now));
    for (const job of claim.jobs) {
      const attempt = new JobAttempt(this.#host, claim, job, sentAt);
      type.free--;
      this.#running.begin();
      this.#attempts.add(attempt);
      this.#work.begin();
      if (this.#stopping.signal.aborted) attempt.stop("released", null);
      else if (now - sentAt < claim.leaseMs) this.#starter.start(attempt);
      else void this.#runIfLeased(attempt);
    }
  }

  /**
   * Renews the lease before running a job whose claim took longer than the lease. Another worker
   * may already have run the job and the later jobs of its group.
   */
  async #runIfLeased(attempt: JobAttempt): Promise<void> {
    const renewal = this.#host.command("$jobs.renew", [attempt.lease], { reserved: true });
    const [state] = (await renewal.catch(() => [])) as Renewal[];
    if (state !== "renewed") attempt.stop("released", null);
    else this.#starter.start(attempt);
  }

  #onEnded(attempt: JobAttempt): void {
    (this.#types.get(attempt.claim.name) as Slots).free++;
    this.#running.end();
    if (attempt.isSettled) this.#forget(attempt);
    else this.#unreported.add(attempt);
    this.#wake();
  }

  #forget(attempt: JobAttempt): void {
    this.#unreported.delete(attempt);
    if (this.#attempts.delete(attempt)) this.#work.end();
  }

  #renewWithin(delayMs: number): void {
    const { clock, scheduler } = this.#host;
    const at = clock.now() + delayMs;
    if (at >= (this.#renewal?.at ?? Infinity) || this.#stopped.signal.aborted) return;
    this.#renewal?.timer.cancel();
    this.#renewal = { at, timer: scheduler.setTimer(delayMs, () => this.#renewDue()) };
  }

  /**
   * Renews the leases that are due. Does not wait for earlier renewals, which may be stuck at a
   * failed leader.
   */
  #renewDue(): void {
    const now = this.#host.clock.now();
    const due: JobAttempt[] = [];
    let delayMs = Infinity;
    this.#renewal = null;
    for (const attempt of this.#attempts) {
      if (attempt.isSettled) continue;
      const intervalMs = attempt.claim.leaseMs / renewalsPerLease;
      if (attempt.progress !== undefined || now - attempt.renewedAt >= intervalMs / 2) {
        attempt.renewedAt = now;
        due.push(attempt);
      }
      delayMs = Math.min(delayMs, attempt.renewedAt + intervalMs - now);
    }
    // Only a renewal's progress can hold a Temporal value. See `ReportLoop`.
    const groups = Map.groupBy(due, (one) => one.hasTemporal && one.progress !== undefined);
    for (const group of groups.values())
      while (group.length > 0) void this.#renew(group.splice(0, this.#maxReports));
    if (delayMs < Infinity) this.#renewWithin(delayMs);
  }

  async #renew(attempts: readonly JobAttempt[]): Promise<void> {
    const { command, logger } = this.#host;
    const leases = attempts.map(({ lease }) => lease);
    try {
      const renewals = (await command("$jobs.renew", leases, { reserved: true })) as Renewal[];
      for (const [index, renewal] of renewals.entries()) {
        const attempt = attempts[index] as JobAttempt;
        if (attempt.progress === leases[index]?.progress) attempt.progress = undefined;
        if (renewal !== "renewed")
          attempt.revoke(createLeaseLostError(attempt.id, renewal === "cancelled"));
      }
      if (renewals.length < attempts.length) await this.#renew(attempts.slice(renewals.length));
    } catch (error) {
      if (isStoreError(error, "OCTOPII_TOO_LARGE"))
        this.#maxReports = Math.max(1, attempts.length >> 1);
      logger.debug({ error }, "Renewing job leases failed");
    }
  }
}
