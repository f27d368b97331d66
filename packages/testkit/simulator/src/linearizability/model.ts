import { aFunction, anArray, checkArgument } from "@octopii/common";

/** One client operation and the interval in which it must have taken effect. */
export interface HistoryOperation<Input, Output> {
  /** The calling client. Used only in reports. */
  readonly client: number;
  readonly input: Input;
  /** The result, or `undefined` if it is unknown. A model must then accept any result. */
  readonly output: Output | undefined;
  /**
   * Time of the call: a finite number in any unit that the whole history uses, such as an event
   * index.
   */
  readonly call: number;
  /**
   * Time of the response, `>= call`. `Infinity` if there was none: the operation may then have
   * taken effect at any time after `call`, or never. Operations whose intervals touch are
   * concurrent.
   */
  readonly return: number;
}

/**
 * The sequential specification that a history is checked against. Methods must be pure. The checker
 * keeps old states, so `step` must not modify its argument.
 *
 * `State` must not include `null`, which `step` returns for an impossible result; wrap nullable
 * values in an object. Returning `undefined` or `false` is an error unless the initial state has
 * that type.
 */
export interface Model<State, Input, Output> {
  /** Shown in reports. */
  readonly name: string;
  /** Returns the initial state (of each partition, if `partition` is defined). */
  init(): State;
  /**
   * Returns the state after `input`, or `null` if `output` is impossible in `state`.
   * @param output - `undefined` if the result is unknown. Compute the next state from the input
   *   alone.
   */
  step(state: State, input: Input, output: Output | undefined): State | null;
  /** Whether two states are equal. Default: `Object.is`. Required if states are objects. */
  equal?(a: State, b: State): boolean;
  /**
   * Returns an unsigned 32-bit hash that is equal for equal states. Needed only for speed, when one
   * set of operations can lead to many states.
   */
  hash?(state: State): number;
  /**
   * Whether `input` never changes the state. Such an operation is linearized as soon as it fits,
   * without backtracking, which speeds up read-heavy histories. Default: false.
   */
  isReadOnly?(input: Input): boolean;
  /**
   * Whether `input` with an unknown result leads to the same state from every state, as a blind
   * write does. Speeds up histories with many unknown outcomes. Default: false.
   */
  isOverwrite?(input: Input): boolean;
  /**
   * Reduces the search over operations with unknown outcomes. Returns one input per operation of a
   * partition, in order: `undefined` for an unknown outcome that no result can depend on, one
   * shared object for unknown outcomes that are interchangeable, and the original input otherwise.
   * Reports show the original operations. Default: no simplification.
   */
  simplify?(history: readonly HistoryOperation<Input, Output>[]): readonly (Input | undefined)[];
  /**
   * Splits a history into independent, named partitions, such as one per key. Each operation must
   * be in exactly one. A history is linearizable if and only if all its partitions are (Herlihy and
   * Wing 1990, §3.2). Default: one partition.
   */
  partition?(
    history: readonly HistoryOperation<Input, Output>[],
  ): ReadonlyMap<string, readonly HistoryOperation<Input, Output>[]>;
  /** Formats an operation for reports. Default: JSON. */
  describe?(input: Input, output: Output | undefined): string;
  /** Formats a state for reports. Default: JSON. */
  describeState?(state: State): string;
}

/**
 * Groups `history` by a key of each input, in order of first use. Use it to implement `partition`.
 */
export function partitionBy<Input, Output>(
  history: readonly HistoryOperation<Input, Output>[],
  getKey: (input: Input) => string,
): ReadonlyMap<string, readonly HistoryOperation<Input, Output>[]> {
  checkArgument("partitionBy()", "history", history, anArray);
  checkArgument("partitionBy()", "getKey", getKey, aFunction);
  return Map.groupBy(history, ({ input }) => getKey(input));
}
