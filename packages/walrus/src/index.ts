/**
 * A segmented, multi-topic write-ahead log. Acknowledged entries survive a crash, and corruption is
 * reported.
 *
 * @packageDocumentation
 */
export type { FileSystem, Logger, Metrics } from "@octopii/interfaces";
export {
  isWalrusError,
  WalrusError,
  type WalrusErrorCode,
} from "./errors.js";
export { openWalrus, prepareWalrus } from "./open-walrus.js";
export {
  resolveWalrusOptions,
  type WalrusConfig,
  type WalrusOptions,
  walrusDefaults,
} from "./options.js";
export type {
  AppendOptions,
  BatchOperation,
  Corruption,
  Cursor,
  CursorOptions,
  IndexRange,
  Payload,
  ReadOptions,
  TailOptions,
  Walrus,
  WalrusDependencies,
  WalrusEntry,
  WalrusStatus,
} from "./types.js";
