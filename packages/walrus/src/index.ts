/**
 * A segmented, multi-topic write-ahead log. Acknowledged entries survive a crash, and corruption is
 * reported.
 *
 * @packageDocumentation
 */
export { isWalrusError, WalrusError } from "./errors.js";
export { openWalrus, prepareWalrus } from "./open-walrus.js";
export {
  resolveWalrusOptions,
  type WalrusConfig,
  type WalrusOptions,
  walrusDefaults,
} from "./options.js";
export type { Cursor, Walrus, WalrusDependencies, WalrusEntry, WalrusStatus } from "./types.js";
