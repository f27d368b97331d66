import type { Clock, Scheduler } from "@octopii/interfaces";
import { createTooLargeError, StoreError } from "../../definition/errors.ts";
import {
  measureRequest,
  type Outcome,
  type QueryListener,
  type SharedQuery,
} from "./shared-query.ts";

/** What a group needs from the runner. */
interface LiveGroupOwner {
  readonly clock: Clock;
  /** Called when a member has left `query`. */
  readonly release: (query: SharedQuery) => void;
  /** Called when {@link LiveGroup.unread} has grown. */
  readonly wake: () => void;
}

interface Member extends QueryListener {
  readonly index: number;
  readonly query: SharedQuery;
  /** The part of the caller's budget that it uses. */
  bytes: number;
  /** Whether it is stale only because time has passed. */
  isRefresh: boolean;
}

/** How long a group may block the node in order to reach one revision. */
const maxUninterruptedMs = 250;
/** Its caller then waits this many times as long, so that other callers keep most of the time. */
const restFactor = 4;

/** Live queries whose results are published together. An error ends only its own query. */
export class LiveGroup {
  /** The published outcomes that the session has yet to take, by the index of their query. */
  readonly unread: Map<number, Outcome> = new Map();
  /** A revision at which all published outcomes were current. */
  revision = 0;
  readonly #caller: GroupCaller;
  readonly #owner: LiveGroupOwner;
  readonly #members = new Set<Member>();
  /** In the order in which they became stale. */
  readonly #stale = new Set<Member>();
  /** The members that have run since the last publication, with their outcomes if these changed. */
  readonly #unpublished = new Map<Member, Outcome | undefined>();
  #newestRevision: number;
  /** How long the last turn ran without yielding. */
  #uninterruptedMs = 0;

  /** @param revision - The revision that the node has applied. */
  constructor(caller: GroupCaller, revision: number, owner: LiveGroupOwner) {
    this.#caller = caller;
    this.#newestRevision = revision;
    this.#owner = owner;
    caller.retain();
  }

  /**
   * Joins the queries, and uses the results of those that are not stale.
   * @param minRanAt - This group reruns a query that last ran before this monotonic time. The query
   *   stays current for other groups, which would otherwise wait for it or exceed their time limit.
   */
  start(queries: readonly SharedQuery[], minRanAt: number): void {
    for (const [index, query] of queries.entries()) {
      const member: Member = {
        index,
        query,
        bytes: 0,
        isRefresh: false,
        onStale: (isRefresh) => this.#markStale(member, isRefresh),
        // `bytes` is 0 until a member's first outcome, which is new to it even if `isSame` is set.
        onRun: (outcome, isSame) => this.#record(member, outcome, isSame && member.bytes > 0),
      };
      query.members.add(member);
      this.#members.add(member);
      this.#markStale(member);
    }
    for (const member of this.#members) {
      const { isStale, outcome, ranAt } = member.query;
      if (!isStale && outcome !== null && ranAt >= minRanAt) this.#record(member, outcome, false);
    }
  }

  close(): void {
    for (const member of this.#members) this.#remove(member);
    this.#caller.waiting.delete(this);
    this.#caller.release();
  }

  /**
   * Runs stale queries until the turn is over. Constant writes could keep one of them stale for
   * ever, so once a query needs a second run, the group continues past the end of its turn.
   */
  runStale(run: (query: SharedQuery) => void, isTurnOver: () => boolean): void {
    const { clock } = this.#owner;
    const startedAt = clock.now();
    let mustFinish = false;
    for (const member of this.#stale) {
      mustFinish ||= this.#unpublished.has(member) && !member.isRefresh;
      if (mustFinish ? this.#uninterruptedMs > maxUninterruptedMs : isTurnOver()) return;
      run(member.query);
      if (mustFinish) this.#uninterruptedMs = clock.now() - startedAt;
    }
  }

  /** Fails the queries for which {@link runStale} had no time, and ends the turn. */
  endTurn(): void {
    if (this.#uninterruptedMs > maxUninterruptedMs) {
      const message = `The live queries of this page take more than ${maxUninterruptedMs} ms, and their rows keep changing. Use fewer queries, or read fewer rows.`;
      for (const member of this.#stale) this.#record(member, exceedBudget(message), false);
    }
    if (this.#uninterruptedMs > 1) this.#caller.rest(restFactor * this.#uninterruptedMs);
    this.#uninterruptedMs = 0;
    if (this.#caller.waiting.delete(this)) this.#caller.waiting.add(this);
  }

  #markStale(member: Member, isRefresh = false): void {
    member.isRefresh = isRefresh;
    this.#stale.add(member);
    this.#caller.waiting.add(this);
    this.#caller.requestTurn();
  }

  #record(member: Member, ran: Outcome, isSame: boolean): void {
    const outcome = "error" in ran ? ran : (this.#charge(member) ?? ran);
    const hasFailed = "error" in outcome;
    if (hasFailed) this.#remove(member);
    this.#stale.delete(member);
    this.#newestRevision = Math.max(this.#newestRevision, member.query.revision);
    this.#unpublished.set(member, isSame && !hasFailed ? this.#unpublished.get(member) : outcome);
    if (this.#stale.size === 0) this.#publish();
  }

  /** Counts a member's memory toward its caller's budget, or returns an error. */
  #charge(member: Member): Outcome | undefined {
    const caller = this.#caller;
    const growth = measureRequest(member.query) + member.query.bytes - member.bytes;
    if (member.bytes + growth > caller.maxBytes) {
      const message = `The result and the read keys of ${member.query.name} exceed maxBytes (${caller.maxBytes}). Read fewer rows.`;
      return { error: createTooLargeError(message) };
    }
    if (caller.bytes + growth > caller.maxBytes)
      return exceedBudget(
        `The live queries of this caller would exceed maxBytes (${caller.maxBytes}). Close some, or read fewer rows.`,
      );
    caller.bytes += growth;
    member.bytes += growth;
    return undefined;
  }

  #publish(): void {
    for (const [{ index }, outcome] of this.#unpublished)
      if (outcome !== undefined) this.unread.set(index, outcome);
    this.revision = this.#newestRevision;
    this.#unpublished.clear();
    this.#caller.waiting.delete(this);
    this.#owner.wake();
  }

  #remove(member: Member): void {
    this.#members.delete(member);
    this.#caller.bytes -= member.bytes;
    member.query.members.delete(member);
    this.#owner.release(member.query);
  }
}

const exceedBudget = (message: string): Outcome => ({
  error: new StoreError("OCTOPII_BUSY", message, { details: { reason: "budget" } }),
});

/** What a caller needs from the runner. */
interface GroupCallerOwner {
  readonly scheduler: Scheduler;
  readonly enqueue: () => void;
  /** Called when the caller has no groups and owes no rest. */
  readonly forget: () => void;
}

/** The groups that share a budget of memory, and one turn among the node's stale queries. */
export class GroupCaller {
  readonly maxBytes: number;
  /** The groups that have stale queries, in the order of their turns. */
  readonly waiting: Set<LiveGroup> = new Set();
  bytes = 0;
  readonly #owner: GroupCallerOwner;
  #groups = 0;
  #rests = 0;

  constructor(maxBytes: number, owner: GroupCallerOwner) {
    this.maxBytes = maxBytes;
    this.#owner = owner;
  }

  retain(): void {
    this.#groups++;
  }

  release(): void {
    if (--this.#groups + this.#rests === 0) this.#owner.forget();
  }

  requestTurn(): void {
    if (this.#rests === 0 && this.waiting.size > 0) this.#owner.enqueue();
  }

  /** Takes no turn for `durationMs`. */
  rest(durationMs: number): void {
    this.#rests++;
    this.#owner.scheduler.setTimer(durationMs, () => {
      if (--this.#rests + this.#groups === 0) this.#owner.forget();
      else this.requestTurn();
    });
  }
}
