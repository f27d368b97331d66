import { type Call, getCallSize, getSize, safeBatchBytes } from "../../execution/requests/batch.js";
import { createInputTooLargeError } from "./caller.js";

// A node's `maxEntryBytes` may be lower than the client's, so the client checks large batches
// against the node's limit. An oversized frame would reset the stream, and fail every call in
// flight with the outcome `unknown`.

/** Whether the calls fit in a frame, whatever the node's limit is. */
export const isSmall = (calls: readonly Call[]): boolean =>
  calls.reduce((sum, call) => sum + getCallSize(call), 0) <= safeBatchBytes;

/**
 * Returns the first calls that fit together in a frame. The batcher sends the rest again.
 * @throws {StoreError} `TOO_LARGE` if the first call does not fit.
 */
export function takeFitting(calls: readonly Call[], maxEntryBytes: number): readonly Call[] {
  let room = maxEntryBytes + safeBatchBytes;
  const index = calls.findIndex((call) => {
    room -= getCallSize(call);
    return room < 0 || getSize(call[1]) > maxEntryBytes;
  });
  if (index === 0) throw createInputTooLargeError(calls[0] as Call, maxEntryBytes);
  return index === -1 ? calls : calls.slice(0, index);
}
