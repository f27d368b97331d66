import type { HistoryOperation } from "./model.ts";

/** Jepsen's event types. `ok`: took effect. `fail`: did not and never will. `info`: unknown. */
export type EventType = "invoke" | "ok" | "fail" | "info";

/** One event of a recorded history. */
export interface HistoryEvent<Input, Output> {
  /** Position in the history, from 0. Events are ordered by this field, not by `time`. */
  readonly index: number;
  /** Monotonic milliseconds of the recording clock. */
  readonly time: number;
  /** Identifies a logical client. It has one operation at a time, and none after an `info`. */
  readonly process: number;
  readonly type: EventType;
  /** The operation's input. A completion repeats the input of its `invoke`. */
  readonly input: Input;
  /** The result. Set only for `ok`. */
  readonly output?: Output;
  /** The error message. Set only for `fail` and `info`. */
  readonly error?: string;
}

/**
 * Pairs each `invoke` with its completion and returns the operations in call order. `call` and
 * `return` are event indexes. Failed operations are omitted. Operations that ended with `info` or
 * are still in flight get `return: Infinity`.
 * @throws {TypeError} if a process has two operations in flight or completes one it did not invoke.
 */
export function toOperations<Input, Output>(
  events: readonly HistoryEvent<Input, Output>[],
): HistoryOperation<Input, Output>[] {
  const open = new Map<number, number>();
  const operations: (HistoryOperation<Input, Output> | undefined)[] = [];
  events.forEach((event, index) => {
    const { process: client, type, input } = event;
    const slot = open.get(client);
    if (type === "invoke") {
      if (slot !== undefined)
        throw new TypeError(
          `Event ${index}: process ${client} invokes an operation while another is in flight.`,
        );
      open.set(client, operations.length);
      operations.push({ client, input, output: undefined, call: index, return: Infinity });
      return;
    }
    const invoked = slot === undefined ? undefined : operations[slot];
    if (slot === undefined || invoked === undefined)
      throw new TypeError(
        `Event ${index}: process ${client} completes an operation that it did not invoke.`,
      );
    // The process stays busy after an info, because that operation may take effect at any time.
    if (type === "info") return;
    open.delete(client);
    operations[slot] =
      type === "ok"
        ? { client, input: invoked.input, output: event.output, call: invoked.call, return: index }
        : undefined;
  });
  return operations.filter((operation) => operation !== undefined);
}
