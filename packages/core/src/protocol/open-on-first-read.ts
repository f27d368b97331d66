import { closeMessages, type Messages } from "@octopii/common";

const done = { done: true, value: undefined } as const;

type Read<Message> = Promise<IteratorResult<Message>>;

/**
 * A generator would queue `return()` behind a pending `next()`, and never end an idle stream.
 * @param open - Calls `readFirst` once per attempt. Later reads use the last attempt's stream.
 * @param requests - Closed if the call fails to open or is returned, because it may not have
 *   reached an RPC client, which would close them.
 * @param mapError - Converts the errors of the reads after the first.
 */
export function openOnFirstRead<Message>(
  open: (readFirst: (messages: AsyncIterable<Message>) => Read<Message>) => Read<Message>,
  requests: Messages<unknown>,
  mapError?: (error: unknown) => unknown,
): AsyncIterable<Message> {
  let first: Read<Message> | undefined;
  let source: AsyncIterator<Message> | undefined;
  let isClosed = false;
  const readFirst = async (messages: AsyncIterable<Message>): Read<Message> => {
    if (isClosed) return done;
    source = messages[Symbol.asyncIterator]();
    return source.next();
  };
  const iterator: AsyncIterator<Message> = {
    async next() {
      if (isClosed) return done;
      if (first === undefined) {
        first = open(readFirst);
        first.catch(() => closeMessages(requests));
        return first;
      }
      await first;
      if (source === undefined) return done;
      if (mapError === undefined) return source.next();
      return source.next().catch((error: unknown) => Promise.reject(mapError(error)));
    },
    async return() {
      isClosed = true;
      const returned = source?.return?.();
      closeMessages(requests);
      await returned;
      return done;
    },
  };
  return { [Symbol.asyncIterator]: () => iterator };
}
