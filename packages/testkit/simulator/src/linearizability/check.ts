import {
  anArray,
  checkArgument,
  checkDecision,
  checkOptions,
  integer,
  withMethods,
} from "@octopii/common";
import { formatCount, formatValue, shorten } from "./format-value.ts";
import { type HistoryEvent, toOperations } from "./history.ts";
import type { HistoryOperation, Model } from "./model.ts";
import { Search } from "./search.ts";
import type { Evidence } from "./stuck-point.ts";

/**
 * Limits of a check. They are needed because the problem is NP-complete (Gibbons and Korach 1997).
 */
export interface LinearizabilityOptions {
  /**
   * Number of model steps after which a partition's verdict is `unknown`. 64 cache comparisons
   * count as one step. Limiting steps instead of time gives the same verdict on every machine. A
   * linearizable history needs about one step per operation. Default: 5,000,000 (a few seconds).
   */
  readonly maxStepsPerPartition?: number;
  /**
   * Size limit of the configuration cache for one partition, excluding the states themselves. The
   * cache briefly uses 25% more while it grows. When it is full, the search continues without
   * adding to it. Default: 256 MiB (a million configurations of 2,000 operations).
   */
  readonly maxCacheBytes?: number;
}

/** Counts included in every result. */
export interface CheckCounts {
  readonly operations: number;
  readonly partitions: number;
  /**
   * The cost of the check: steps over all searched partitions, as `maxStepsPerPartition` counts
   * them.
   */
  readonly steps: number;
}

/** The first partition that is not linearizable, with evidence. */
export interface Violation<State, Input, Output>
  extends CheckCounts,
    Evidence<State, Input, Output> {
  readonly verdict: "violation";
  /** The partition's name, such as a key. Empty if the model has no partitions. */
  readonly partition: string;
  /** A human-readable explanation of several lines. */
  readonly explanation: string;
}

/**
 * The verdict is `linearizable` if every partition has a legal order, `violation` if at least one
 * has none, and `unknown` if no violation was found but a partition exceeded the step limit.
 */
export type LinearizabilityResult<State, Input, Output> =
  | (CheckCounts & { readonly verdict: "linearizable" })
  | Violation<State, Input, Output>
  | (CheckCounts & { readonly verdict: "unknown"; readonly unknownPartitions: readonly string[] });

/**
 * Checks whether `history` is linearizable with respect to `model` (Herlihy and Wing 1990), that
 * is, whether each operation appears to take effect at one instant between its call and its return.
 * Synchronous and deterministic. Stops at the first violation.
 *
 * Use few clients per key, at most a few thousand operations per key, and a unique value for each
 * write. Equal values make the search expensive.
 * @throws {RangeError} if an operation returns before its call, or the model has object states
 *   but no `equal`.
 * @throws {TypeError} if the model's `partition` drops or repeats operations, or its `step` signals
 *   an impossible output with anything but `null`.
 */
export function checkLinearizability<State, Input, Output>(
  model: Model<State, Input, Output>,
  history: readonly HistoryOperation<Input, Output>[],
  options: LinearizabilityOptions = {},
): LinearizabilityResult<State, Input, Output> {
  checkArgument("checkLinearizability()", "model", model, withMethods("a model", "step"));
  checkArgument("checkLinearizability()", "history", history, anArray);
  checkOptions("checkLinearizability()", options, {
    maxStepsPerPartition: integer(1),
    maxCacheBytes: integer(0, 2 ** 31),
  });
  const { maxStepsPerPartition = 5_000_000, maxCacheBytes = 256 * 1024 * 1024 } = options;
  history.forEach(assertSpan);
  // Object.is would never match two states, so the search could take hours.
  if (model.equal === undefined && typeof model.init() === "object")
    throw new RangeError(
      `Model "${model.name}" has object states, so it needs an equal() function, such as isDeepStrictEqual from node:util. That one ignores the values of Temporal objects, so keep those as text.`,
    );
  if (model.equal) checkDecision("The model's equal()", model.equal(model.init(), model.init()));
  const partitions = splitHistory(model, history);
  const limits = { maxSteps: maxStepsPerPartition, maxCacheBytes };
  const unknownPartitions: string[] = [];
  let steps = 0;
  for (const [partition, operations] of partitions) {
    const outcome = new Search(model, operations, limits).run();
    steps += outcome.steps;
    if (outcome.verdict === "unknown") unknownPartitions.push(partition);
    if (outcome.verdict === "violation") {
      const counts = { operations: history.length, partitions: partitions.size, steps };
      const explanation = explainViolation(model, partition, outcome.evidence);
      return { verdict: "violation", ...counts, partition, ...outcome.evidence, explanation };
    }
  }
  const counts = { operations: history.length, partitions: partitions.size, steps };
  return unknownPartitions.length > 0
    ? { verdict: "unknown", ...counts, unknownPartitions }
    : { verdict: "linearizable", ...counts };
}

/** Runs {@link checkLinearizability} on recorded events, ordered by position and not by time. */
export function checkEvents<State, Input, Output>(
  model: Model<State, Input, Output>,
  events: readonly HistoryEvent<Input, Output>[],
  options: LinearizabilityOptions = {},
): LinearizabilityResult<State, Input, Output> {
  checkArgument("checkEvents()", "events", events, anArray);
  return checkLinearizability(model, toOperations(events), options);
}

function assertSpan(operation: HistoryOperation<unknown, unknown>, index: number): void {
  if (Number.isFinite(operation.call) && operation.return >= operation.call) return;
  throw new RangeError(
    `Operation ${index} of client ${operation.client} spans ${operation.call} to ${operation.return}; call must be finite and not after return.`,
  );
}

function splitHistory<State, Input, Output>(
  model: Model<State, Input, Output>,
  history: readonly HistoryOperation<Input, Output>[],
): ReadonlyMap<string, readonly HistoryOperation<Input, Output>[]> {
  if (model.partition === undefined) return new Map([["", history]]);
  const partitions = model.partition(history);
  let count = 0;
  const seen = new Set<HistoryOperation<Input, Output>>();
  for (const part of partitions.values()) {
    count += part.length;
    for (const operation of part) seen.add(operation);
  }
  if (count !== history.length || seen.size !== new Set(history).size) {
    throw new TypeError(
      `partition() of model ${model.name} returned ${count} operations for a history of ${history.length}; each must be in exactly one partition.`,
    );
  }
  return partitions;
}

const shownPrefix = 8;
const shownOpen = 16;

/**
 * Describes a violation: the impossible result, the possible states, and the operations in flight.
 */
function explainViolation<State, Input, Output>(
  model: Model<State, Input, Output>,
  partition: string,
  evidence: Evidence<State, Input, Output>,
): string {
  const { stuckAt, longestPrefix, states, open } = evidence;
  const where = partition === "" ? model.name : `${model.name}, key ${JSON.stringify(partition)}`;
  const lines = [
    `Not linearizable (${where}): no order of the operations explains ${describe(model, stuckAt)}.`,
    `The operations that returned before ${stuckAt.return} can be ordered, but that result is impossible in each resulting state:`,
    ...states.map((state) => `  ${describeState(model, state)}`),
    `The longest order found, ${counted(longestPrefix.length, shownPrefix, "last")}:`,
    ...longestPrefix.slice(-shownPrefix).map((operation) => `  ${describe(model, operation)}`),
    `Called by then but not in that order, ${counted(open.length, shownOpen, "first")}:`,
    ...open.slice(0, shownOpen).map((operation) => `  ${describe(model, operation)}`),
  ];
  return lines.join("\n");
}

function counted(total: number, shown: number, which: string): string {
  const operations = formatCount(total, "operation");
  return total <= shown ? operations : `${operations}, the ${which} ${shown} shown`;
}

function describe<State, Input, Output>(
  model: Model<State, Input, Output>,
  operation: HistoryOperation<Input, Output>,
): string {
  const { client, input, output } = operation;
  const what =
    model.describe?.(input, output) ??
    `${formatValue(input)} -> ${output === undefined ? "?" : formatValue(output)}`;
  const until = operation.return === Infinity ? "never returned" : `returned ${operation.return}`;
  return `client ${client}: ${shorten(what)} (called ${operation.call}, ${until})`;
}

function describeState<State, Input, Output>(
  model: Model<State, Input, Output>,
  state: State,
): string {
  return shorten(model.describeState?.(state) ?? formatValue(state));
}
