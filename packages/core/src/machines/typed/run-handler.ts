import { forbidPromises } from "@octopii/common";
import { enableMapSet, Immer } from "immer";
import { isRejection, Rejection } from "../../types/state-machine.js";
import { encodeResult } from "./call-codec.js";
import { withCloneGuard } from "./clone-guard.js";
import { cloneState } from "./state-codec.js";

export type Handler = (state: never, input: never) => unknown;

let immer: Immer | undefined;

/** Calls `modify` with a draft of `base`, and returns the frozen outcome. `base` never changes. */
export function runOnDraft(
  base: object,
  modify: (draft: object) => unknown,
): { readonly state: object; readonly result?: unknown } {
  if (immer === undefined) {
    enableMapSet();
    // The application may have turned freezing off in immer's shared instance.
    immer = new Immer();
  }
  // The result is part of the draft, so that immer resolves the drafts inside it.
  const root: { state: object; result?: unknown } = { state: base };
  return immer.produce(root, (draft) => {
    draft.result = withCloneGuard(() => modify(draft.state));
  });
}

/** Returns the state after a command, and its encoded result. */
export function runCommand(
  name: string,
  handler: Handler,
  base: object,
  input: unknown,
): { readonly state: object; readonly result: Uint8Array } {
  const { state, result } = runOnDraft(base, (draft) => {
    try {
      return runHandler(name, handler, draft, input);
    } catch (error) {
      if (!isRejection(error) || error.data === undefined) throw error;
      // The data may contain drafts, which immer revokes when this function throws.
      throw new Rejection(error.message, { code: error.code, data: cloneState(error.data) });
    }
  });
  return { state, result: encodeResult(result) };
}

/** @throws {TypeError} if the handler creates or returns a promise. */
export function runHandler(
  name: string,
  handler: Handler,
  state: object,
  input?: unknown,
): unknown {
  const result = forbidPromises(
    () => handler(state as never, input as never),
    (problem, cause) => new TypeError(`${name}() ${problem}`, { cause }),
  );
  if (!(result instanceof Promise)) return result;
  // The handler continues after its draft has been revoked, so its promise may reject. Ignore that,
  // because an unhandled rejection would end the process.
  result.catch(() => undefined);
  throw new TypeError(`${name}() returned a promise. A handler must be synchronous.`);
}
