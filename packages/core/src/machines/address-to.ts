import { anObject } from "@octopii/common";
import type { CallOptions } from "../types/call-options.js";
import type { Replicated } from "../types/replicated.js";

/** Returns a view of `target` whose calls are meant for the state machine `name`. */
export function addressTo<Options extends CallOptions>(
  target: Replicated<Options>,
  name: string,
): Replicated<Options> {
  const named = { stateMachine: name };
  const withName = <Given extends CallOptions>(options: Given | undefined): Given => {
    if (options === undefined) return named as Given;
    // The target reports options of the wrong type.
    if (!anObject.accepts(options) || options instanceof AbortSignal) return options;
    return { ...options, stateMachine: name };
  };
  return {
    propose: (command, options) => target.propose(command, withName(options)),
    query: (request, options) => target.query(request, withName(options)),
  };
}
