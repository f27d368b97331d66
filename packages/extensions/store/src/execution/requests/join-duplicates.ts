import type { Batch } from "./batch.js";

/** A response whose end can be observed without another promise, which every write would cost. */
export interface ObservableResponse<Response> {
  readonly response: Promise<Response>;
  /** Calls `listener` when the response is settled, or at once if it already is. */
  whenSettled(listener: () => void): void;
}

export const getResponse = <Response>(
  pending: Promise<Response> | ObservableResponse<Response>,
): Promise<Response> => ("response" in pending ? pending.response : pending);

/**
 * Gives an attempt of a batch the response of the attempt that `run` is already serving, if there
 * is one. A hedge then adds no work.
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
