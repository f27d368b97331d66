import { createArgumentError } from "@octopii/common";

/**
 * Makes a new loop over a spent stream throw. It would otherwise end without a message, so a retry
 * after an error, or a second loop after a `break`, would take the stream for complete.
 */
export function readOnce(
  call: string,
  messages: AsyncIterable<unknown>,
): AsyncIterableIterator<unknown> & AsyncDisposable {
  const source = messages[Symbol.asyncIterator]();
  let hasMessages = false;
  let spentState: string | null = null;
  let failure: { readonly error: unknown } | null = null;
  const onStep = (step: IteratorResult<unknown>): IteratorResult<unknown> => {
    if (!step.done) hasMessages = true;
    else if (hasMessages) spentState ??= "was read to its end";
    return step;
  };
  const onError = (error: unknown): never => {
    failure ??= { error };
    throw error;
  };
  const close = async (reason?: unknown): Promise<IteratorResult<unknown>> => {
    spentState ??= "was closed by an earlier reader";
    return source.return?.(reason) ?? { done: true, value: undefined };
  };
  return {
    next: () => source.next().then(onStep, onError),
    return: close,
    async [Symbol.asyncDispose]() {
      await close();
    },
    [Symbol.asyncIterator]() {
      if (failure !== null) throw failure.error;
      if (spentState === null) return this;
      throw createArgumentError(call, `the stream ${spentState}. Read it in a single loop`);
    },
  };
}
