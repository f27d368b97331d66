import { hash } from "node:crypto";
import { crc32 } from "node:zlib";
import {
  addLengthPrefix,
  concatBytes,
  readU32,
  readU64,
  sanitizeText,
  toDataView,
  writeU32,
  writeU64,
} from "@octopii/common";
import type { FileAttributes, Outcome } from "@octopii/interfaces";
import type { DirectorySummary } from "../transfer.ts";
import {
  chunkHeaderBytes,
  digestBytes,
  featureBatch,
  frameKinds,
  idBytes,
} from "./frame-format.ts";

/** The size of the length that precedes each frame. */
export const prefixBytes = 4;
const attributesBytes = 10;
/** The range of a `Date`. */
const maxTimeMs = 8.64e15;
/** The size in the offer of a stream. */
const unknownSize = 2n ** 64n - 1n;
/** Abort reasons are peer-controlled text that ends up in logs and terminals. */
const maxReasonChars = 512;

const encoder = new TextEncoder();
const decoder = new TextDecoder("utf-8", { fatal: true, ignoreBOM: true });

/** A file, link or subdirectory of a directory that is being sent. */
export interface Entry {
  /** The names below the directory, joined by `/`. Empty for the directory itself. */
  readonly path: string;
  /** Null for a directory or a link. */
  readonly size: number | null;
  /** In hexadecimal: the SHA-256 of a file, or the `TreeDigest` of a root with a `summary`. */
  readonly checksum?: string;
  readonly attributes: FileAttributes;
  /** Only for a symbolic link. */
  readonly target?: string;
  /** Whether a sibling's name differs only in case or normalization. */
  readonly mayCollide?: boolean;
  /** Set when a directory is offered again, after its content, to apply its attributes. */
  readonly isFinal?: boolean;
  /** Only for the last entry of the last batch, which is the root. */
  readonly summary?: DirectorySummary;
}

/** Returns whether the entry is neither a file nor a link. */
export const isDirectory = ({ size, target }: Entry): boolean =>
  size === null && target === undefined;

/** Returns whether `entries` are the batch that completes a directory. */
export const isLastBatch = (entries: readonly Entry[] | undefined): boolean =>
  entries?.at(-1)?.summary !== undefined;

/** Returns the total size of the files among `entries`. */
export const sumSizes = (entries: readonly Entry[]): number =>
  entries.reduce((sum, { size }) => sum + (size ?? 0), 0);

/** Describes a transfer before any content is sent. */
export interface Offer {
  /** 16 random bytes. In a batch, the first `listingIdBytes` identify the listing instead. */
  readonly id: Uint8Array;
  readonly name: string;
  /** Null for a stream of unknown length. */
  readonly size: number | null;
  /** The maximum length of a chunk. */
  readonly chunkBytes: number;
  /** The number of the hash that verifies the content. */
  readonly hash: number;
  /** The feature bits that the receiver must support. */
  readonly features: number;
  readonly metadata: Readonly<Record<string, string>>;
  /** Present if the source is a file. */
  readonly attributes?: FileAttributes | undefined;
  /** Present for a batch. */
  readonly entries?: readonly Entry[] | undefined;
}

/** The body of an `abort` frame: why the receiver aborted the transfer. */
export interface Abort {
  /** The error code as a number, from `toFailureNumber`. */
  readonly number: number;
  readonly outcome: Outcome;
  readonly reason: string;
}

/** The size and digest of the whole content, as computed by the sender or the receiver. */
export interface Total {
  readonly size: number;
  readonly digest: Uint8Array;
}

/** Joins the parts of a body, after the frame's length and kind. */
function encodeFrame(kind: keyof typeof frameKinds, ...body: Uint8Array[]): Uint8Array {
  return concatBytes(addLengthPrefix([Uint8Array.of(frameKinds[kind]), ...body]));
}

/** Encodes an unsigned little-endian integer of `size` bytes. */
function encodeInteger(size: 1 | 2 | 4 | 8, value: number | bigint): Uint8Array {
  const bytes = new Uint8Array(8);
  toDataView(bytes).setBigUint64(0, BigInt(value), true);
  return bytes.subarray(0, size);
}

/**
 * Encodes `offer`: features u32, hash u8, chunkBytes u32, size u64, ID, field count u16, then the
 * name, the metadata fields, and a batch's entries in JSON, each with a u16 length prefix. The
 * offer of a file ends with its permissions u16 and modification time f64.
 */
export function encodeOffer(offer: Offer): Uint8Array {
  const fields = Object.entries(offer.metadata);
  const texts = [offer.name, ...fields.flat()];
  if (offer.entries !== undefined) texts.push(JSON.stringify(offer.entries));
  const body = [
    encodeInteger(4, offer.features),
    encodeInteger(1, offer.hash),
    encodeInteger(4, offer.chunkBytes),
    encodeInteger(8, offer.size ?? unknownSize),
    offer.id,
    encodeInteger(2, fields.length),
  ];
  for (const text of texts) {
    const bytes = encoder.encode(text);
    body.push(encodeInteger(2, bytes.length), bytes);
  }
  if (offer.attributes !== undefined) {
    const time = new Uint8Array(8);
    toDataView(time).setFloat64(0, offer.attributes.modifiedAtMs, true);
    body.push(encodeInteger(2, offer.attributes.permissions), time);
  }
  return encodeFrame("offer", ...body);
}

/** Decodes an `offer` frame. Returns a reason string if it is malformed. */
export function decodeOffer(bytes: Uint8Array): Offer | string {
  const view = toDataView(bytes);
  const fixed = 1 + 19 + idBytes;
  if (bytes.length < fixed) return "it is too short";
  const size = view.getBigUint64(10, true);
  if (size !== unknownSize && size > BigInt(Number.MAX_SAFE_INTEGER))
    return `the size ${size} is too large`;
  const isBatch = (view.getUint32(1, true) & featureBatch) !== 0;
  // The strings are the name, and a key and a value for each metadata field.
  const count = 1 + 2 * view.getUint16(18 + idBytes, true);
  const decoded = decodeTexts(bytes, fixed, isBatch ? count + 1 : count);
  if (typeof decoded === "string") return decoded;
  const attributes = decodeAttributes(bytes.subarray(decoded.end));
  if (typeof attributes === "string") return attributes;
  const [name = "", ...fields] = decoded.texts.slice(0, count);
  const entries = isBatch ? decodeEntries(decoded.texts[count] ?? "") : undefined;
  if (entries === null) return "its entries are invalid";
  const metadata: [string, string][] = [];
  for (let at = 0; at + 1 < fields.length; at += 2)
    metadata.push([fields[at] as string, fields[at + 1] as string]);
  return {
    features: view.getUint32(1, true),
    hash: view.getUint8(5),
    chunkBytes: view.getUint32(6, true),
    size: size === unknownSize ? null : Number(size),
    id: bytes.slice(18, 18 + idBytes),
    name,
    metadata: Object.freeze(Object.fromEntries(metadata)),
    attributes,
    ...(isBatch && { entries }),
  };
}

function decodeEntries(text: string): Entry[] | null {
  try {
    return (JSON.parse(text) as Entry[]).map(validateEntry);
  } catch {
    return null;
  }
}

/** Returns the fields that the entry's type has, without setuid, setgid and sticky. */
function validateEntry(input: Entry): Entry {
  const { path, size, checksum, target, summary } = input;
  const { permissions, modifiedAtMs } = input.attributes;
  const isTime = typeof modifiedAtMs === "number" && Math.abs(modifiedAtMs) <= maxTimeMs;
  if (typeof path !== "string" || !isTime) throw new TypeError("Invalid entry.");
  if (path === "" && !isDirectory(input)) throw new TypeError("Invalid root.");
  const attributes = { permissions: permissions & 0o777, modifiedAtMs };
  const entry = { path, size, attributes, mayCollide: path !== "" && input.mayCollide === true };
  if (size !== null) {
    if (!isCount(size) || typeof checksum !== "string") throw new TypeError("Invalid file.");
    return Object.assign(entry, { checksum });
  }
  if (target !== undefined) {
    if (typeof target !== "string") throw new TypeError("Invalid link.");
    return { ...entry, target };
  }
  if (summary === undefined) return { ...entry, isFinal: input.isFinal === true };
  const { files, bytes, resumedBytes, skippedEntries } = summary;
  const counts = { files, bytes, resumedBytes, skippedEntries };
  if (path !== "" || !Object.values(counts).every(isCount)) throw new TypeError("Invalid summary.");
  return {
    ...entry,
    isFinal: true,
    summary: counts,
    ...(typeof checksum === "string" && { checksum }),
  };
}

const isCount = (value: number): boolean => Number.isSafeInteger(value) && value >= 0;

function decodeAttributes(bytes: Uint8Array): FileAttributes | undefined | string {
  if (bytes.length === 0) return undefined;
  if (bytes.length !== attributesBytes) return "it has trailing bytes";
  const view = toDataView(bytes);
  const modifiedAtMs = view.getFloat64(2, true);
  // The negated form also rejects NaN.
  if (!(Math.abs(modifiedAtMs) <= maxTimeMs))
    return `the modification time ${modifiedAtMs} is invalid`;
  // A peer must not be able to create setuid, setgid or sticky files.
  return { permissions: view.getUint16(0, true) & 0o777, modifiedAtMs };
}

function decodeTexts(
  bytes: Uint8Array,
  from: number,
  count: number,
): { readonly texts: string[]; readonly end: number } | string {
  const view = toDataView(bytes);
  const texts: string[] = [];
  let at = from;
  for (let left = count; left > 0; left -= 1) {
    if (at + 2 > bytes.length) return "a string is truncated";
    const end = at + 2 + view.getUint16(at, true);
    if (end > bytes.length) return "a string is truncated";
    try {
      texts.push(decoder.decode(bytes.subarray(at + 2, end)));
    } catch {
      return "a string is not valid UTF-8";
    }
    at = end;
  }
  return { texts, end: at };
}

/**
 * Encodes `chunk`: flags u8 (0), offset u64, CRC-32 u32 (over the kind, flags, offset and data),
 * then the data. Returns the header and `data`, which is not copied.
 */
export function encodeChunk(offset: number, data: Uint8Array): [Uint8Array, Uint8Array] {
  const head = new Uint8Array(prefixBytes + chunkHeaderBytes);
  writeU32(head, 0, chunkHeaderBytes + data.length);
  head[prefixBytes] = frameKinds.chunk;
  writeU64(head, prefixBytes + 2, offset);
  const checksum = crc32(data, crc32(head.subarray(prefixBytes, prefixBytes + 10)));
  writeU32(head, prefixBytes + 10, checksum);
  return [head, data];
}

/**
 * Decodes a `chunk` frame; `data` is a view of the frame. Returns a reason string if the frame is
 * malformed, or null on a checksum mismatch.
 */
export function decodeChunk(
  bytes: Uint8Array,
): { readonly offset: number; readonly data: Uint8Array } | string | null {
  if (bytes.length <= chunkHeaderBytes) return "a chunk is empty";
  const data = bytes.subarray(chunkHeaderBytes);
  if (crc32(data, crc32(bytes.subarray(0, 10))) !== readU32(bytes, 10)) return null;
  if (bytes[1] !== 0) return `a chunk has the unknown flags ${bytes[1]}`;
  return { offset: readU64(bytes, 2), data };
}

/**
 * Encodes a frame of one u64. The receiver reports the bytes that it has kept from an earlier
 * attempt (`accept`), verified and written (`ack`), or read from the stream (`receipt`). The
 * sender's `copy` replaces a chunk that the receiver has kept, and holds its offset.
 */
export function encodeCount(
  kind: "accept" | "ack" | "copy" | "receipt",
  count: number,
): Uint8Array {
  return encodeFrame(kind, encodeInteger(8, count));
}

/**
 * Decodes a frame whose body is one u64. Returns null if its length is wrong. A value beyond the
 * safe integers is rounded, but stays above every valid count.
 */
export function decodeCount(bytes: Uint8Array): number | null {
  return bytes.length === 9 ? readU64(bytes, 1) : null;
}

/** Encodes `need`: one byte per entry of the batch, 1 if its content is needed. */
export function encodeNeed(needed: readonly boolean[]): Uint8Array {
  return encodeFrame("need", Uint8Array.from(needed, Number));
}

/** Encodes `request`: the name in UTF-8. */
export function encodeRequest(name: string): Uint8Array {
  return encodeFrame("request", encoder.encode(name));
}

/** Returns the name in a `request` frame, or null if it is another frame or is malformed. */
export function decodeRequest(bytes: Uint8Array): string | null {
  if (bytes[0] !== frameKinds.request) return null;
  try {
    return decoder.decode(bytes.subarray(1));
  } catch {
    return null;
  }
}

/** Encodes `have`: the digest of the next chunk of the receiver's partial file. */
export function encodeHave(digest: Uint8Array): Uint8Array {
  return encodeFrame("have", digest);
}

/** Returns a copy of the digest in a `have` frame, or null if its length is wrong. */
export function decodeHave(bytes: Uint8Array): Uint8Array | null {
  return bytes.length === 1 + digestBytes ? new Uint8Array(bytes.subarray(1)) : null;
}

/** Encodes `end` or `done`: size u64, then the digest. */
export function encodeTotal(kind: "end" | "done", { size, digest }: Total): Uint8Array {
  return encodeFrame(kind, encodeInteger(8, size), digest);
}

/**
 * Returns whether an `end` or `done` frame has the given size and digest, or null if its length is
 * wrong.
 */
export function matchesTotal(bytes: Uint8Array, { size, digest }: Total): boolean | null {
  if (bytes.length !== 9 + digestBytes) return null;
  if (readU64(bytes, 1) !== size) return false;
  return digest.every((byte, at) => byte === bytes[9 + at]);
}

/** Encodes `abort`: number u16, outcome u8 (0 failed, 1 unknown), then the reason in UTF-8. */
export function encodeAbort({ number, outcome, reason }: Abort): Uint8Array {
  const text = encoder.encode(sanitizeText(reason, maxReasonChars));
  const isUnknown = Uint8Array.of(outcome === "unknown" ? 1 : 0);
  return encodeFrame("abort", encodeInteger(2, number), isUnknown, text);
}

/** Decodes an `abort` frame. Returns null if it is too short. */
export function decodeAbort(bytes: Uint8Array): Abort | null {
  if (bytes.length < 4) return null;
  const view = toDataView(bytes);
  const reason = sanitizeText(new TextDecoder().decode(bytes.subarray(4)), maxReasonChars);
  // Later versions may add outcomes, so only 0 counts as a definite failure.
  return {
    number: view.getUint16(1, true),
    outcome: view.getUint8(3) === 0 ? "failed" : "unknown",
    reason,
  };
}

/**
 * Computes the SHA-256 digest of a buffer on the calling thread. With CPU acceleration that is
 * faster than any Octopii transport: a 256 KiB chunk blocks the event loop for about 0.14 ms.
 */
export function computeDigest(bytes: Uint8Array): Uint8Array {
  return hash("sha256", bytes, "buffer");
}
