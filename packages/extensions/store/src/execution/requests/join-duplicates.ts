import type { Batch } from "./batch.js";

/**
 * Gives an attempt of a batch the response of the attempt that `run` is already serving, if there
 * is one. A hedge then adds no work.
 */
export function joinDuplicates<Args extends [Batch, ...unknown[]], Response>(
  run: (...args: Args) => Promise<Response>,
): (...args: Args) => Promise<Response> {
  const responses = new Map<string, Promise<Response>>();
  return (...args) => {
    const key = `${args[0].time} ${args[0].id}`;
    let response = responses.get(key);
    if (response === undefined) {
      response = run(...args);
      responses.set(key, response);
      const forget = () => responses.delete(key);
      response.then(forget, forget);
    }
    return response;
  };
}
