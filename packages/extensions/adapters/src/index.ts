/**
 * The module that keeps the data of the adapters for express-session, express-rate-limit, Keyv and
 * Socket.IO. Each has its own entry point, such as `@octopii/adapters/keyv`.
 *
 * @packageDocumentation
 */

export { adapters, adaptersStore } from "./adapters.js";
export type { AdapterBackend, AdapterOptions, AdapterTypes } from "./types.js";
