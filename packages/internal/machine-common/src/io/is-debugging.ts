/**
 * Whether a debugger can attach, outside production. Loads `node:inspector` on demand, because a
 * build of Node.js may lack it.
 */
export const isDebugging = (): boolean =>
  process.env.NODE_ENV !== "production" &&
  process.features.inspector &&
  process.getBuiltinModule("node:inspector").url() !== undefined;
