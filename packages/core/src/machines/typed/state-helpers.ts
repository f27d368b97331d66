// A published declaration cannot import a private package, so this file repeats the signatures.
import * as typedState from "@octopii/typed-state";

/**
 * Returns a deep, mutable copy of any part of the state of `defineStateMachine`. Use it in a
 * handler, where `structuredClone` throws because the state consists of views. Changes to the copy
 * and to the original do not affect each other.
 */
export function cloneState<Value>(value: Value): Value {
  return typedState.cloneState(value);
}
