import { promiseHooks } from "node:v8";

/** Calls `listener` with every new promise, until the returned function is called. */
export const onPromiseCreated = (listener: (promise: Promise<unknown>) => void): (() => void) =>
  promiseHooks.onInit(listener) as () => void;
