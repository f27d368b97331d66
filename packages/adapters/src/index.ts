/**
 * The module that keeps the data of the stores for express-session, express-rate-limit and Keyv.
 * Each of those stores has its own entry point, such as `@octopii/adapters/keyv`.
 *
 * @packageDocumentation
 */

export { adapters, adaptersStore } from "./adapters.js";
export type { AdapterBackend, AdapterTypes } from "./types.js";
