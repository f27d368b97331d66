import { iterateMessages, type Messages } from "@octopii/common";

/**
 * Calls `check` before passing on each message or error, and ends the source if it throws.
 * Unlike a generator, this passes `return()` to an idle source immediately.
 */
export function checkEach<Message>(
  messages: Messages<Message>,
  check: () => void,
): AsyncIterable<Message> {
  return {
    [Symbol.asyncIterator]() {
      const source = iterateMessages(messages);
      async function checkOrEnd(): Promise<void> {
        try {
          check();
        } catch (error) {
          // A reader does not call `return()` after an error, and the source would stay open.
          await source.return?.();
          throw error;
        }
      }
      return {
        async next() {
          try {
            return await source.next();
          } finally {
            await checkOrEnd();
          }
        },
        return: async (reason) => source.return?.(reason) ?? { done: true, value: undefined },
      };
    },
  };
}
