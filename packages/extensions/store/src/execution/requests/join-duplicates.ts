import type { Batch } from "./batch.ts";

/**
 * A pending response that reports its end through a callback. Calling `then` instead would allocate
 * one more promise for every batch of commands.
 */
export interface ObservableResponse<Response> {
  readonly response: Promise<Response>;
  /** Calls `listener` when the response is settled, or at once if it already is. */
  whenSettled(listener: () => void): void;
}

export const getResponse = <Response>(
  pending: Promise<Response> | ObservableResponse<Response>,
): Promise<Response> => ("response" in pending ? pending.response : pending);

/**
 * Wraps `run` so that concurrent attempts of one batch share one response. A caller sends a slow
 * batch again without cancelling the first attempt, and both may reach this node. The second then
 * adds no work. For commands, safety depends on this too: see `QueuedBatch`.
 */
export function joinDuplicates<Args extends [Batch, ...unknown[]], Response>(
  run: (...args: Args) => Promise<Response> | ObservableResponse<Response>,
): (...args: Args) => Promise<Response> {
  const responses = new Map<string, Promise<Response>>();
  return (...args) => {
    const key = `${args[0].time} ${args[0].id}`;
    let response = responses.get(key);
    if (response === undefined) {
      const pending = run(...args);
      response = getResponse(pending);
      responses.set(key, response);
      const forget = () => responses.delete(key);
      if ("response" in pending) pending.whenSettled(forget);
      else pending.then(forget, forget);
    }
    return response;
  };
}
