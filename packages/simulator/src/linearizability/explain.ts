import { formatCount, formatValue, shorten } from "./format-value.js";
import type { HistoryOperation, Model } from "./model.js";
import type { Evidence } from "./stuck-point.js";

const shownPrefix = 8;
const shownOpen = 16;

/**
 * Describes a violation: the impossible result, the possible states, and the operations in flight.
 */
export function explainViolation<State, Input, Output>(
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
