/**
 * The `query` functions of built-in machines. They cannot hang, so they are repeated without a
 * watchdog. An application's machine that wraps one has a function of its own, which is not listed.
 */
export const boundedQueries: WeakSet<object> = new WeakSet();
