import type { CoreErrorCode } from "../../types/errors.ts";
import { encodeFailure, isFailure } from "./call-codec.ts";
import {
  computeFingerprint,
  encodeKeyStamp,
  getRecordCost,
  hashKey,
  readExpiry,
} from "./key-record.ts";
import { PendingEntry } from "./pending-entries.ts";
import type { ReplicatedState } from "./replicated-state.ts";
import { addKeyStamp, type Effect, toRepeatedEffect } from "./stored-format.ts";

/**
 * Returns the entry of a command with an idempotency key. If an applied or a pending entry has the
 * key, this one repeats its outcome. Like any entry, it is applied only after exactly those that
 * the leader has assumed, so no caller receives the outcome of an entry that was lost.
 *
 * An error other than a rejection changes nothing and leaves the key unused.
 * @param run - Runs the handler.
 * @throws {CoreError} `UNAVAILABLE` if the cluster's time or version does not allow keys yet.
 */
export function runWithKey(
  state: ReplicatedState,
  { name, input, key }: { name: string; input: unknown; key: string },
  maxEntryBytes: number,
  run: () => PendingEntry,
): PendingEntry {
  const { keys, pending } = state;
  const skip = (effect: Effect): PendingEntry => new PendingEntry(state.encodeNext(effect));
  const fail = (code: CoreErrorCode, message: string): PendingEntry =>
    skip([[], encodeFailure(code, message), null]);
  const now = keys.getTime();
  const hash = hashKey(key);
  // The handler may modify its input.
  const fingerprint = computeFingerprint(name, input);
  const record = pending.findRecord(hash) ?? keys.get(hash);
  if (record !== undefined && readExpiry(record) > now) {
    if (record.startsWith(fingerprint)) return skip(toRepeatedEffect(record));
    const message = `The idempotency key belongs to an earlier call with another command or input, so ${name}() was not run. Give each operation its own key.`;
    return fail("OCTOPII_STORE_IDEMPOTENCY_KEY_REUSED", message);
  }
  const { entry, result, root } = run();
  if (result !== undefined && isFailure(result)) return new PendingEntry(entry, result, root);
  const expiresAt = Math.ceil(now + keys.getMaxLagMs() + keys.retentionMs);
  const stamp = encodeKeyStamp(hash, fingerprint, expiresAt);
  const stamped = new PendingEntry(addKeyStamp(entry, stamp), result, root);
  if (stamped.entry.length > maxEntryBytes) {
    const message = `The entry with the changes, the result and the key of ${name}() exceeds maxEntryBytes (${maxEntryBytes}). Change or return less, or raise the limit on every node.`;
    return fail("OCTOPII_TOO_LARGE", message);
  }
  const cost = getRecordCost(stamped.keyed?.record ?? "");
  if (keys.bytes + pending.keyBytes + cost <= keys.maxBytes) return stamped;
  const message = `The idempotency keys have reached their limit of ${keys.maxBytes} bytes, so ${name}() changed nothing. Raise idempotency.maxBytes in the definition, return smaller results, or wait until keys expire.`;
  return fail("OCTOPII_NO_SPACE", message);
}
