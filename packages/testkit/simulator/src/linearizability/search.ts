import { refusePromise } from "@octopii/common";
import { ConfigurationCache } from "./configuration-cache.ts";
import { LinearizedSet } from "./linearized-set.ts";
import type { HistoryOperation, Model } from "./model.ts";
import { type Plan, planSearch } from "./plan.ts";
import { type Evidence, StuckPoint } from "./stuck-point.ts";
import { none, Timeline } from "./timeline.ts";

/** The result of searching one partition. */
export type SearchOutcome<State, Input, Output> =
  | {
      readonly verdict: "violation";
      readonly steps: number;
      readonly evidence: Evidence<State, Input, Output>;
    }
  | { readonly verdict: "linearizable" | "unknown"; readonly steps: number };

/** Bounds on the work and memory of one search. */
export interface SearchLimits {
  readonly maxSteps: number;
  readonly maxCacheBytes: number;
}

/** This many cache comparisons take about as long as one model step. */
const comparisonsPerStep = 64;

const skipped = 0;
const taken = 1;
const deadEnd = 2;
const exhausted = 3;
type Attempt = typeof skipped | typeof taken | typeof deadEnd | typeof exhausted;

/**
 * The algorithm of Wing and Gong (1993) with Lowe's configuration cache (2017), as in Porcupine.
 * Take the first call that the model allows, remove it from the timeline, and restart from the
 * front. On reaching the return of an operation that was not taken, undo the latest choice and
 * continue after it. The search is iterative, so long histories cannot overflow the stack.
 *
 * There are two additions. Operations that never returned are optional: they are tried last, and
 * only if they change the state. Read-only operations are taken without backtracking, because any
 * order that has them later also allows them here.
 */
export class Search<State, Input, Output> {
  readonly #model: Model<State, Input, Output>;
  readonly #equal: (a: State, b: State) => boolean;
  readonly #limits: SearchLimits;
  readonly #plan: Plan<Input, Output>;
  readonly #timeline: Timeline;
  readonly #linearized: LinearizedSet;
  readonly #cache: ConfigurationCache<State>;
  readonly #stuck: StuckPoint<State, Input, Output>;
  readonly #order: Int32Array;
  readonly #earlierStates: State[] = [];
  #state: State;
  #depth = 0;
  #missing: number;
  #steps = 0;

  constructor(
    model: Model<State, Input, Output>,
    history: readonly HistoryOperation<Input, Output>[],
    limits: SearchLimits,
  ) {
    const plan = planSearch(model, history);
    const size = plan.operations.length;
    this.#model = model;
    this.#equal = model.equal?.bind(model) ?? Object.is;
    this.#limits = limits;
    this.#plan = plan;
    this.#timeline = new Timeline(plan.operations, plan.required);
    this.#linearized = new LinearizedSet(plan.required, size - plan.required);
    this.#cache = new ConfigurationCache(model, this.#linearized, limits.maxCacheBytes);
    this.#stuck = new StuckPoint(plan.operations, this.#equal);
    this.#order = new Int32Array(size);
    this.#missing = plan.required;
    this.#state = model.init();
  }

  run(): SearchOutcome<State, Input, Output> {
    let from = this.#timeline.firstRequired();
    while (this.#missing > 0) {
      const attempt = this.#takeNext(from);
      if (attempt === exhausted) return { verdict: "unknown", steps: this.#work };
      if (attempt === taken) {
        from = this.#timeline.firstRequired();
        continue;
      }
      if (!this.#undo())
        return {
          verdict: "violation",
          steps: this.#work,
          evidence: this.#stuck.evidence(this.#model),
        };
      from = this.#resumePoint();
    }
    return { verdict: "linearizable", steps: this.#work };
  }

  /** The work done so far, in steps. */
  get #work(): number {
    return this.#steps + Math.floor(this.#cache.comparisons / comparisonsPerStep);
  }

  /** Takes the first allowed operation at or after entry `from`, trying required ones first. */
  #takeNext(from: number): Attempt {
    const timeline = this.#timeline;
    let entry = from;
    while (entry !== none && timeline.getOperation(entry) < timeline.required) {
      if (timeline.isReturn(entry)) {
        this.#stuck.note(
          timeline.getOperation(entry),
          timeline.rank(entry),
          this.#order,
          this.#depth,
          this.#state,
        );
        entry = timeline.firstOptional();
        break;
      }
      const attempt = this.#tryRequired(entry);
      if (attempt !== skipped) return attempt;
      entry = timeline.after(entry);
    }
    return this.#takeOptional(entry);
  }

  #takeOptional(from: number): Attempt {
    const timeline = this.#timeline;
    if (from === none) return deadEnd;
    const deadline = timeline.rank(timeline.firstReturn());
    for (
      let entry = from;
      entry !== none && timeline.rank(entry) < deadline;
      entry = timeline.after(entry)
    ) {
      const attempt = this.#tryOptional(entry);
      if (attempt !== skipped) return attempt;
    }
    return deadEnd;
  }

  #tryRequired(operation: number): Attempt {
    if (this.#work >= this.#limits.maxSteps) return exhausted;
    const next = this.#step(operation, this.#state);
    if (next === null || this.#needsNoOptional(operation, next)) return skipped;
    if (this.#enter(operation, next)) return taken;
    return this.#plan.readOnly[operation] === 1 ? deadEnd : skipped;
  }

  #tryOptional(operation: number): Attempt {
    if (this.#work >= this.#limits.maxSteps) return exhausted;
    // An optional operation that is overwritten immediately can be left out instead.
    if (this.#plan.overwrite[operation] === 1 && this.#latestOptional() !== none) return skipped;
    const twin = this.#plan.twin[operation] as number;
    if (twin !== none && !this.#linearized.has(twin)) return skipped;
    const next = this.#step(operation, this.#state);
    if (next === null || this.#equal(next, this.#state)) return skipped;
    return this.#enter(operation, next) ? taken : skipped;
  }

  /** Returns the latest choice if it was an optional operation, otherwise `none`. */
  #latestOptional(): number {
    const latest = this.#depth === 0 ? none : (this.#order[this.#depth - 1] as number);
    return latest < this.#timeline.required ? none : latest;
  }

  /**
   * Whether the latest choice was an optional operation that `operation` does not need, because
   * omitting it or swapping the two gives the same state. The search covers that order on another
   * branch.
   */
  #needsNoOptional(operation: number, next: State): boolean {
    const optional = this.#latestOptional();
    if (optional === none) return false;
    const without = this.#step(operation, this.#earlierStates[this.#depth - 1] as State);
    if (without === null) return false;
    if (this.#equal(without, next)) return true;
    const behind = this.#step(optional, without);
    return behind !== null && this.#equal(behind, next);
  }

  #step(index: number, state: State): State | null {
    this.#steps += 1;
    const next = this.#model.step(
      state,
      this.#plan.inputs[index] as Input,
      this.#plan.operations[index]?.output,
    );
    refusePromise("The model's step()", next);
    // A missing return statement, or `fits && next`, would accept every output.
    if ((next === undefined || next === false) && typeof next !== typeof this.#model.init())
      throw new TypeError(
        `step() of model "${this.#model.name}" returned ${String(next)}; it must return null for an impossible output.`,
      );
    return next;
  }

  #enter(operation: number, next: State): boolean {
    this.#linearized.toggle(operation);
    if (!this.#cache.add(this.#linearized, next)) {
      this.#linearized.toggle(operation);
      return false;
    }
    this.#order[this.#depth] = operation;
    this.#earlierStates.push(this.#state);
    this.#depth += 1;
    this.#state = next;
    this.#timeline.lift(operation);
    if (operation < this.#timeline.required) this.#missing -= 1;
    return true;
  }

  /**
   * Undoes choices up to and including the latest that had an alternative.
   * @returns `false` if there was none.
   */
  #undo(): boolean {
    while (this.#depth > 0) {
      this.#depth -= 1;
      const operation = this.#order[this.#depth] as number;
      this.#state = this.#earlierStates.pop() as State;
      this.#timeline.unlift(operation);
      this.#linearized.toggle(operation);
      if (operation < this.#timeline.required) this.#missing += 1;
      if (this.#plan.readOnly[operation] !== 1) return true;
    }
    return false;
  }

  /** Returns the entry after the operation that `#undo` put back, which is still in `#order`. */
  #resumePoint(): number {
    return this.#timeline.after(this.#order[this.#depth] as number);
  }
}
