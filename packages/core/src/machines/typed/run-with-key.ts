import { type Call, encodeFailure, isFailure } from "./call-codec.js";
import {
  computeFingerprint,
  encodeKeyStamp,
  getRecordCost,
  hashKey,
  readExpiry,
} from "./key-record.js";
import { PendingEntry } from "./pending-entries.js";
import type { ReplicatedState } from "./replicated-state.js";
import { addKeyStamp, type Effect, toRepeatedEffect } from "./stored-format.js";

interface KeyedCall extends Pick<Call, "input"> {
  readonly name: string;
  readonly key: string;
  readonly retentionMs: number;
  readonly maxEntryBytes: number;
  /** Runs the handler. */
  run(): PendingEntry;
  /** Returns the entry of an effect that changes nothing. */
  skip(effect: Effect): PendingEntry;
}

/**
 * Returns the entry of a command with an idempotency key. If an applied or a pending entry has the
 * key, this one repeats its outcome. Like any entry, it is applied only after exactly those that
 * the leader has assumed, so no caller receives the outcome of an entry that was lost.
 *
 * An error other than a rejection changes nothing and leaves the key unused.
 * @throws {CoreError} `UNAVAILABLE` if the cluster's time or version does not allow keys yet.
 */
export function runWithKey({ keys, pending }: ReplicatedState, call: KeyedCall): PendingEntry {
  const fail = (...error: Parameters<typeof encodeFailure>): PendingEntry =>
    call.skip([[], encodeFailure(...error), null]);
  const now = keys.getTime();
  const hash = hashKey(call.key);
  // The handler may modify its input.
  const fingerprint = computeFingerprint(call.name, call.input);
  const record = pending.findRecord(hash) ?? keys.get(hash);
  if (record !== undefined && readExpiry(record) > now) {
    if (record.startsWith(fingerprint)) return call.skip(toRepeatedEffect(record));
    const message = `The idempotency key belongs to an earlier call with another command or input, so ${call.name}() was not run. Give each operation its own key.`;
    return fail("OCTOPII_STORE_IDEMPOTENCY_KEY_REUSED", message);
  }
  const { entry, result, root } = call.run();
  if (result !== undefined && isFailure(result)) return new PendingEntry(entry, result, root);
  const expiresAt = Math.ceil(now + keys.getMaxLagMs() + call.retentionMs);
  const stamp = encodeKeyStamp(hash, fingerprint, expiresAt);
  const stamped = new PendingEntry(addKeyStamp(entry, stamp), result, root);
  if (stamped.entry.length > call.maxEntryBytes) {
    const message = `The entry with the changes, the result and the key of ${call.name}() exceeds maxEntryBytes (${call.maxEntryBytes}). Change or return less, or raise the limit on every node.`;
    return fail("OCTOPII_TOO_LARGE", message);
  }
  const cost = getRecordCost(stamped.keyed?.record ?? "");
  if (keys.bytes + pending.keyBytes + cost <= keys.maxBytes) return stamped;
  const message = `The idempotency keys have reached their limit of ${keys.maxBytes} bytes, so ${call.name}() changed nothing. Raise idempotency.maxBytes in the definition, return smaller results, or wait until keys expire.`;
  return fail("OCTOPII_NO_SPACE", message);
}
