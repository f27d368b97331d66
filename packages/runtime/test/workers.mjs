/**
 * Functions that the tests run on worker threads. This is plain JavaScript, because the test runner
 * does not transform modules loaded by a worker.
 */
import { createHash } from "node:crypto";
import { readFile } from "node:fs/promises";
import { threadId } from "node:worker_threads";

export const hash = (bytes) => createHash("sha256").update(bytes).digest("hex");
export const whichThread = () => threadId;
export const fail = (message) => {
  throw new TypeError(message);
};
export const exit = () => process.exit(3);
/** Loops indefinitely without yielding. Only terminating the thread stops it. */
export const spin = () => {
  for (;;) Math.sqrt(2);
};
/** Increments `cells[1]` to signal that it has started, then blocks until `cells[0]` is set. */
export const waitFor = (cells) => {
  Atomics.add(cells, 1, 1);
  Atomics.notify(cells, 1);
  Atomics.wait(cells, 0, 0);
  return "waited";
};
/** Builds the result of `transferred()` by hand, because this module cannot import the package. */
export const fill = (buffer) => {
  new Uint8Array(buffer).fill(7);
  return {
    [Symbol.for("Piscina.transferable")]: [buffer],
    [Symbol.for("Piscina.valueOf")]: buffer,
  };
};
export const uncopyable = () => ({ method: () => 1 });
export const raiseUncopyable = () => {
  throw {
    headers: { authorization: "secret" },
    errors: [{ message: "Declined", retry: () => 1 }],
    get body() {
      throw new Error("Already read");
    },
  };
};
export const raise = (value) => {
  throw value;
};
/**
 * Throws a typical library error, with a custom name, a system error as its cause, and extra
 * fields, one of which cannot be cloned.
 */
export const load = (path) =>
  readFile(path).catch((cause) => {
    throw Object.assign(new RangeError("not loaded", { cause }), {
      name: "LoadError",
      code: "NOT_LOADED",
      retry: () => load(path),
    });
  });
export const failAll = () => {
  const errors = [Object.assign(new TypeError("first"), { code: "FIRST" }), "second"];
  throw new AggregateError(errors, "all failed");
};
export const echo = (value) => value;
/** Returns at once. A timer then copies `cells[0]` to `cells[1]`. */
export const mirror = (cells) => {
  setInterval(() => Atomics.store(cells, 1, Atomics.load(cells, 0)), 5);
};
