/**
 * An `onStream` callback returns this after it has unset itself, to hand the stream back to a
 * built-in transport. The stream then waits for the next callback, ahead of the later streams.
 * Registered globally, because each package bundles its own copy of this module.
 */
export const returnToBacklog: unique symbol = /* @__PURE__ */ Symbol.for("octopii.backlog.v1");
