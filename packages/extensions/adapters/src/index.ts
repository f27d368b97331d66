/**
 * The module that keeps the data of the adapters for express-session, express-rate-limit, Keyv and
 * Socket.IO. Each has its own entry point, such as `@octopii/adapters/keyv`.
 *
 * @packageDocumentation
 */

export { adapters, adaptersStore } from "./adapters.js";
// The inferred type of a store that includes the module refers to these, so they need names.
export type {
  AdapterBackend,
  AdapterTables,
  AdapterTypes,
  ExpiryInput,
  ExtendInput,
  PageInput,
  RowKey,
  SetInput,
} from "./types.js";
