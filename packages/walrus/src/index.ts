/**
 * A segmented, multi-topic write-ahead log. Acknowledged entries survive a crash, and corruption is
 * reported.
 *
 * @packageDocumentation
 */
export { isWalrusError, WalrusError } from "./errors.ts";
export { openWalrus, prepareWalrus } from "./open-walrus.ts";
export {
  resolveWalrusOptions,
  type WalrusConfig,
  type WalrusOptions,
  walrusDefaults,
} from "./options.ts";
export type { Cursor, Walrus, WalrusDependencies, WalrusEntry, WalrusStatus } from "./types.ts";
