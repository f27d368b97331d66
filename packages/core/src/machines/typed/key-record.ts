/**
 * What is stored for an idempotency key. A million records must fit in the heap, so each is one
 * Latin-1 string: `fingerprint (16 bytes), expiresAt u48, kind u8`, and the result or the
 * rejection. A key may itself be personal data, and outlives a purge, so only its hash is stored.
 */
import { createHash } from "node:crypto";
import { isObject, objectOrEmpty } from "@octopii/common";
import { encodeCall, purgedResult } from "./call-codec.ts";

export const keyHashBytes = 16;
const fingerprintBytes = 16;
const expiryBytes = 6;
const outcomeOffset = fingerprintBytes + expiryBytes;
/** The size of what the leader appends to an entry: `hash, fingerprint, expiresAt`. */
export const keyStampBytes: number = keyHashBytes + outcomeOffset;
/** About what V8 needs for a key besides the characters of its record. */
const overheadBytes = 128;
const kinds = { result: 0, rejection: 1, purgedRejection: 2 } as const;

export interface KeyedRecord {
  readonly hash: string;
  readonly record: string;
}

const computeHash = (data: string | Uint8Array, bytes: number): string =>
  createHash("sha256").update(data).digest().toString("latin1", 0, bytes);

export const hashKey = (key: string): string => computeHash(key, keyHashBytes);

/** A retry may come from another release, and may list an object's properties in another order. */
export const computeFingerprint = (name: string, input: unknown): string =>
  computeHash(encodeCall({ name, input: sortProperties(input), release: null }), fingerprintBytes);

function sortProperties(value: unknown): unknown {
  if (Array.isArray(value)) return value.map(sortProperties);
  if (!isObject(value) || Object.getPrototypeOf(value) !== Object.prototype) return value;
  const fields = objectOrEmpty(value);
  const names = Object.keys(fields).sort();
  return Object.fromEntries(names.map((name) => [name, sortProperties(fields[name])]));
}

export function encodeKeyStamp(hash: string, fingerprint: string, expiresAt: number): Uint8Array {
  const stamp = Buffer.alloc(keyStampBytes);
  stamp.writeUIntBE(expiresAt, stamp.write(hash + fingerprint, "latin1"), expiryBytes);
  return stamp;
}

/** @param bytes - The result, or the CBOR of the rejection. */
export function createRecord(
  stamp: Uint8Array,
  isRejection: boolean,
  bytes: Uint8Array,
): KeyedRecord {
  const kind = Uint8Array.of(isRejection ? kinds.rejection : kinds.result);
  const whole = Buffer.concat([stamp, kind, bytes]);
  return {
    hash: whole.toString("latin1", 0, keyHashBytes),
    record: whole.toString("latin1", keyHashBytes),
  };
}

export const getRecordCost = (record: string): number => overheadBytes + record.length;

export function readExpiry(record: string): number {
  let time = 0;
  for (let at = fingerprintBytes; at < outcomeOffset; at++)
    time = time * 256 + record.charCodeAt(at);
  return time;
}

/** The bytes of a rejection are null if a purge has dropped them. */
export function readOutcome(
  record: string,
): { readonly result: Uint8Array } | { readonly rejection: Uint8Array | null } {
  const kind = record.charCodeAt(outcomeOffset);
  const bytes = new Uint8Array(Buffer.from(record.slice(outcomeOffset + 1), "latin1"));
  if (kind === kinds.result) return { result: bytes };
  return { rejection: kind === kinds.rejection ? bytes : null };
}

/** The work area of {@link dropOutcome}. */
const purged = /* @__PURE__ */ Buffer.concat([new Uint8Array(outcomeOffset + 1), purgedResult]);

/**
 * Keeps only whether the command was applied. A result of one byte, such as none, quotes nothing.
 */
export function dropOutcome(record: string): string {
  if (record.length <= outcomeOffset + 2) return record;
  const isResult = record.charCodeAt(outcomeOffset) === kinds.result;
  // A slice of the old string would keep all of it in memory.
  for (let at = 0; at < outcomeOffset; at++) purged[at] = record.charCodeAt(at);
  purged[outcomeOffset] = isResult ? kinds.result : kinds.purgedRejection;
  return purged.toString("latin1", 0, isResult ? purged.length : outcomeOffset + 1);
}
