import { onAbort } from "@octopii/common";
import type { Clock, Scheduler, Timer } from "@octopii/interfaces";
import { StoreError } from "../../definition/errors.ts";

/** A batch that waits in a flow, or has started to run. */
export interface Waiter {
  readonly flow: string;
  readonly queuedAt: number;
  readonly timeoutMs: number;
  /** The number of its calls that have not run. */
  calls: number;
  isAdmitted?: boolean;
  isRefused?: boolean;
  /** Called when the batch becomes the first of its flow. */
  readonly onFirst?: () => void;
  /** Called after the batch has been removed. Its remaining calls must not run. */
  readonly refuse: (error: StoreError) => void;
}

interface Flow {
  readonly waiters: Set<Waiter>;
  /** The flow has recently run `ranCalls` in `elapsedMs`, which includes its waits for its turn. */
  ranCalls: number;
  elapsedMs: number;
  measuredAt: number;
}

/**
 * A batch is admitted or refused once it has waited this long. The speed of its flow is known by
 * then, and a loop that retries refused calls at once costs the node little.
 */
const decideAfterMs = 500;
/** A batch is admitted if it will finish within this fraction of its timeout. */
const admittedFraction = 2 / 3;
/** No call starts after this fraction of its timeout, so that its response arrives in time. */
const lastStartFraction = 0.8;
/** The speed of a flow is measured over about this time. */
const windowMs = 2_000;
const checkIntervalMs = 50;

/**
 * Refuses the batches that would not finish within their timeout. Under overload, they would
 * otherwise use the node's time and still time out, with an unknown outcome for commands. A refusal
 * is `BUSY`, and guarantees that the refused calls did not run.
 *
 * Each caller's batches wait in a queue of their own, called a flow. This class measures how many
 * calls each flow runs per millisecond, and estimates from the calls ahead of a batch when it will
 * finish. A batch needs no admission to run: most finish before `decideAfterMs`. An admitted batch
 * is not estimated again, but is still refused at `lastStartFraction`.
 */
export class Admission {
  readonly #clock: Clock;
  readonly #scheduler: Scheduler;
  readonly #closed: AbortSignal;
  /** The flows that have waiters. */
  readonly #flows = new Map<string, Flow>();
  #timer: Timer | null = null;
  /** Whether any call has run since the last check. */
  #hasRun = false;

  constructor({ clock, scheduler }: { clock: Clock; scheduler: Scheduler }, closed: AbortSignal) {
    this.#clock = clock;
    this.#scheduler = scheduler;
    this.#closed = closed;
    onAbort(closed, () => this.#timer?.cancel());
  }

  add(waiter: Waiter): void {
    const flow = this.#flows.get(waiter.flow);
    if (flow !== undefined) return void flow.waiters.add(waiter);
    const waiters = new Set<Waiter>().add(waiter);
    const measuredAt = waiter.queuedAt;
    this.#flows.set(waiter.flow, { waiters, ranCalls: 0, elapsedMs: 0, measuredAt });
    this.#scheduleCheck();
    waiter.onFirst?.();
  }

  /** Records that some calls of a batch have run. */
  advance(waiter: Waiter, callsLeft: number): void {
    const flow = this.#flows.get(waiter.flow);
    if (flow !== undefined) flow.ranCalls += waiter.calls - callsLeft;
    waiter.calls = callsLeft;
    this.#hasRun = true;
  }

  /** Does nothing if the batch has already been removed. */
  remove(waiter: Waiter): void {
    const waiters = this.#flows.get(waiter.flow)?.waiters;
    if (!waiters?.delete(waiter)) return;
    if (waiters.size === 0) this.#flows.delete(waiter.flow);
    else waiters.values().next().value?.onFirst?.();
  }

  #scheduleCheck(): void {
    if (this.#flows.size === 0 || this.#closed.aborted) return;
    this.#timer ??= this.#scheduler.setTimer(checkIntervalMs, () => {
      for (const flow of this.#flows.values()) this.#check(flow, this.#clock.now());
      this.#hasRun = false;
      this.#timer = null;
      this.#scheduleCheck();
    });
  }

  #check(flow: Flow, now: number): void {
    // If no flow ran a call, the node has stalled, for example on its log. Counting that time would
    // make the flow look slow and cause refusals after the stall, so leave it out.
    if (this.#hasRun) flow.elapsedMs += now - flow.measuredAt;
    flow.measuredAt = now;
    if (flow.elapsedMs > windowMs) {
      flow.elapsedMs /= 2;
      flow.ranCalls /= 2;
    }
    const canDecide = this.#hasRun && flow.ranCalls > 0;
    let callsAhead = 0;
    for (const waiter of flow.waiters) {
      const { timeoutMs, calls } = waiter;
      const waitedMs = now - waiter.queuedAt;
      let isRefused = waitedMs > lastStartFraction * timeoutMs;
      if (canDecide && !waiter.isAdmitted && waitedMs >= decideAfterMs) {
        const leftMs = ((callsAhead + calls) * flow.elapsedMs) / flow.ranCalls;
        // Admit the first batch in any case, or one that is too long would never run.
        isRefused ||= callsAhead > 0 && waitedMs + leftMs > admittedFraction * timeoutMs;
        waiter.isAdmitted = !isRefused;
      }
      if (isRefused) this.#refuse(waiter, callsAhead);
      else callsAhead += calls;
    }
  }

  #refuse(waiter: Waiter, callsAhead: number): void {
    const message = `The node is overloaded, and cannot finish the call within its timeout: ${callsAhead} calls of this caller are ahead of it. Nothing was changed. Retry later, or send fewer calls at once.`;
    waiter.isRefused = true;
    this.remove(waiter);
    waiter.refuse(new StoreError("OCTOPII_BUSY", message, { details: { reason: "overloaded" } }));
  }
}
