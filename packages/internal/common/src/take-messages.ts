import { checkArgument } from "./arguments.ts";
import { isObject } from "./is-object.ts";
import { type Rule, rule } from "./options.ts";
import { claimOnce, openSource, takeSource } from "./take-source.ts";

/** The messages of one direction of a streaming call. */
export type Messages<Message> = Iterable<Message> | AsyncIterable<Message>;

/** Registered globally, because each package bundles its own copy of this module. */
const takenKey: unique symbol = /* @__PURE__ */ Symbol.for("octopii.taken-iterator.v1");

/** Strings and bytes are iterable too, but would be sent as single characters or numbers. */
const someMessages: Rule = /* @__PURE__ */ rule(
  "an iterable or async iterable of messages, such as [message]",
  (value) =>
    isObject(value) &&
    !ArrayBuffer.isView(value) &&
    (Symbol.iterator in value || Symbol.asyncIterator in value),
);

/** The synchronous counterpart of a `TakenSource`, which spares its reader a promise per item. */
class TakenIterator<Message> implements IterableIterator<Message> {
  readonly #iterator: Iterator<Message>;
  #isClosed = false;

  constructor(iterator: Iterator<Message>) {
    Object.defineProperty(this, takenKey, { value: true });
    this.#iterator = iterator;
  }

  [Symbol.iterator](): this {
    return this;
  }

  next(): IteratorResult<Message> {
    if (this.#isClosed) throw new Error("The source was closed before its end.");
    return this.#iterator.next();
  }

  return(): IteratorResult<Message> {
    if (!this.#isClosed) {
      this.#isClosed = true;
      this.#iterator.return?.();
    }
    return { done: true, value: undefined };
  }
}

/**
 * Like {@link takeSource}, but also accepts a synchronous iterable. An array, a set or a map
 * becomes a new array, which the caller cannot change and a retry can read again. Its elements are
 * not copied. Pass the result to {@link closeMessages} when the call ends.
 *
 * @param checkCall - Validates the call's other arguments. If it throws, `requests` is closed. A
 *   file would otherwise stay open, and its error would have no listener and end the process.
 * @throws {TypeError} `OCTOPII_INVALID_ARGUMENT` if `requests` is not iterable, or was used.
 */
export function takeMessages<Message>(
  call: string,
  requests: Messages<Message>,
  checkCall?: () => void,
): Messages<Message> {
  const taken = take(call, requests);
  try {
    checkCall?.();
  } catch (error) {
    closeMessages(taken);
    throw error;
  }
  return taken;
}

function take<Message>(call: string, requests: Messages<Message>): Messages<Message> {
  checkArgument(call, "requests", requests, someMessages);
  if (Symbol.asyncIterator in requests) return takeSource(call, requests);
  if (Array.isArray(requests) || requests instanceof Set || requests instanceof Map)
    return [...(requests as Iterable<Message>)];
  if (takenKey in requests) return requests;
  return new TakenIterator(openIterable(call, requests));
}

/** Closes a result of {@link takeMessages}, unless it has ended. It neither waits nor throws. */
export function closeMessages(taken: Messages<unknown>): void {
  const close = async (): Promise<unknown> => (taken as Partial<Iterator<unknown>>).return?.();
  close().catch(() => undefined);
}

/**
 * Like {@link takeMessages}, for a reader that starts at once and calls `return()` itself. It adds
 * no work per message.
 */
export function openMessages<Message>(
  call: string,
  responses: Messages<Message>,
): Messages<Message> {
  checkArgument(call, "the handler's result", responses, someMessages);
  if (Symbol.asyncIterator in responses) {
    const source = openSource(call, responses);
    return { [Symbol.asyncIterator]: () => source };
  }
  const iterator = openIterable(call, responses);
  return { [Symbol.iterator]: () => iterator };
}

/** Returns the asynchronous iterator of `messages`, or else the synchronous one. */
export function iterateMessages<Message>(
  messages: Messages<Message>,
): Iterator<Message> | AsyncIterator<Message> {
  if (Symbol.asyncIterator in messages) return messages[Symbol.asyncIterator]();
  return messages[Symbol.iterator]();
}

function openIterable<Message>(call: string, messages: Iterable<Message>): Iterator<Message> {
  const iterator = messages[Symbol.iterator]();
  claimOnce(call, iterator);
  return iterator;
}
