import type { HistoryOperation, Model } from "./model.ts";

/** Maximum number of distinct states in a report. */
const maxStates = 8;

/**
 * Why a partition is not linearizable: the earliest impossible result, and how far the search got.
 */
export interface Evidence<State, Input, Output> {
  /**
   * The first operation with an impossible result. The history up to just before its return is
   * linearizable, given the eventual results of the operations then in flight.
   */
  readonly stuckAt: HistoryOperation<Input, Output>;
  /** The longest order found that contains every operation that returned before `stuckAt`. */
  readonly longestPrefix: readonly HistoryOperation<Input, Output>[];
  /**
   * The state after `longestPrefix`, followed by up to seven other states that the search reached
   * at that point. In those others, a value that was never read may represent another such value.
   */
  readonly states: readonly State[];
  /**
   * The relevant operations that were called before `stuckAt` returned and are not in
   * `longestPrefix`. Includes `stuckAt`.
   */
  readonly open: readonly HistoryOperation<Input, Output>[];
}

/** Tracks the deepest dead end of a search, which is the one blocked by the latest return. */
export class StuckPoint<State, Input, Output> {
  readonly #operations: readonly HistoryOperation<Input, Output>[];
  readonly #equal: (a: State, b: State) => boolean;
  #rank = -1;
  #operation = -1;
  #order: Int32Array = new Int32Array(0);
  #states: State[] = [];

  constructor(
    operations: readonly HistoryOperation<Input, Output>[],
    equal: (a: State, b: State) => boolean,
  ) {
    this.#operations = operations;
    this.#equal = equal;
  }

  /**
   * Records a dead end. The first `depth` entries of `order` contain everything that returned
   * before `operation`, and lead to `state`.
   */
  note(operation: number, rank: number, order: Int32Array, depth: number, state: State): void {
    if (rank < this.#rank) return;
    if (rank > this.#rank) {
      this.#rank = rank;
      this.#operation = operation;
      this.#order = order.slice(0, depth);
      this.#states = [state];
    } else if (depth > this.#order.length) {
      this.#order = order.slice(0, depth);
      this.#states = [state, ...this.#states.filter((known) => !this.#equal(known, state))].slice(
        0,
        maxStates,
      );
    } else if (
      this.#states.length < maxStates &&
      !this.#states.some((known) => this.#equal(known, state))
    ) {
      this.#states.push(state);
    }
  }

  evidence(model: Model<State, Input, Output>): Evidence<State, Input, Output> {
    const taken = new Set(this.#order);
    const stuckAt = this.#operations[this.#operation] as HistoryOperation<Input, Output>;
    const longestPrefix = Array.from(
      this.#order,
      (index) => this.#operations[index] as HistoryOperation<Input, Output>,
    );
    const [searched, ...others] = this.#states as [State, ...State[]];
    return {
      stuckAt,
      longestPrefix,
      states: [replay(model, longestPrefix) ?? searched, ...others],
      open: this.#operations.filter(
        (operation, index) => !taken.has(index) && operation.call <= stuckAt.return,
      ),
    };
  }
}

/** Recomputes the state from the original inputs, because the search used simplified ones. */
function replay<State, Input, Output>(
  model: Model<State, Input, Output>,
  order: readonly HistoryOperation<Input, Output>[],
): State | null {
  let state: State | null = model.init();
  for (const { input, output } of order) {
    if (state === null) return null;
    state = model.step(state, input, output);
  }
  return state;
}
