import {
  copyToOwnBuffer,
  freeBuffer,
  type MessageParts,
  markAllocating,
  markHandOver,
  minFreedBytes,
  objectOrEmpty,
} from "@octopii/common";
import type { NodeId } from "@octopii/interfaces";
import {
  bytesCodec,
  type Codec,
  cborCodec,
  defineMethod,
  defineStream,
  type Method,
  type StreamMethod,
} from "@octopii/rpc";
import type { Consistency } from "../types/call-options.ts";
import type { FileInfo, PurgedUploads, PutProgress } from "../types/files.ts";
import { type FileContent, type FileRecord, isFileContent, isFileId } from "./file-entry.ts";
import { defineCborMethod, defineNullaryMethod } from "./methods.ts";

/** A frame has this much room beyond `maxEntryBytes`. */
const minMessageBytes = 64 * 1024;
const maxMessageBytes = 1024 * 1024;

/**
 * Yields views of `bytes` that each fit in a message. Large messages cost less CPU, and a stream
 * carries at least one in each round trip.
 * @param maxEntryBytes - The receiver's limit, if it is known.
 */
export function* splitBytes(bytes: Uint8Array, maxEntryBytes = 0): Generator<Uint8Array> {
  const step = Math.min(maxMessageBytes, Math.max(minMessageBytes, maxEntryBytes));
  for (let at = 0; at < bytes.length; at += step) yield bytes.subarray(at, at + step);
}

/** A client's call. The receiving node validates it by passing it to its own `files`. */
export interface FileRequest {
  /** For `list`, the prefix. */
  readonly name: string;
  readonly timeoutMs?: number | undefined;
  readonly consistency?: Consistency | undefined;
}

export interface FileCall extends FileRequest {
  readonly type: "stat" | "list" | "delete";
  readonly after?: string | undefined;
  readonly limit?: number | undefined;
}

export interface OpenRequest extends FileRequest {
  readonly start: number;
  /** Inclusive. */
  readonly end?: number | undefined;
  /** Set when a read resumes, which must not continue in another file. */
  readonly id?: string | undefined;
}

export interface PutRequest extends FileRequest {
  readonly replace?: boolean | undefined;
  readonly wantsProgress?: boolean;
  /** Requests a {@link Pulse} at this interval, and with `wantsProgress` also at the start. */
  readonly pulseMs?: number;
  /** Whether pulses suffice. A node that has no pulses ignores it, and sends the progress. */
  readonly isQuiet?: boolean;
}

/** A message of bytes whose buffer RPC takes over. See {@link handOver}. */
export interface HandOver {
  readonly handedOver: Uint8Array;
}

/**
 * Wraps bytes that a handler of `openFileMethod` or `copyMethod` yields. RPC sends them without a
 * copy, and then frees their whole buffer, so the handler must not use any part of it after the
 * `yield`. To send one buffer as several messages, hand over only the last one.
 *
 * Register such a handler as in `handleStream<CopyRequest, Uint8Array | HandOver>(copyMethod, …)`.
 * The caller receives plain bytes.
 */
export const handOver = (bytes: Uint8Array): HandOver => ({ handedOver: bytes });

/**
 * Frees a received message of `openFileMethod`, `putFileMethod` or `copyMethod`, which empties it
 * and every view of it. Call it only with the message as RPC returned it, once it is copied or
 * written. RPC gives each message of this size a buffer of its own, so no other one is affected.
 */
export function freeMessage(message: Uint8Array): void {
  if (message.length >= minFreedBytes) freeBuffer(message.buffer);
}

/** Yields messages of bytes, and frees each when its reader, which must copy it, takes the next. */
export async function* freeEach(messages: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
  for await (const message of messages) {
    yield message;
    freeMessage(message);
  }
}

const contentPrefix = Uint8Array.of(0);
const noPrefix = new Uint8Array(0);

/** Shows that the node has accepted a put, and is still running it. */
export type Pulse = { readonly type: "pulse" };
/** The result of an upload has only the name. */
export type PutReply = Pulse | PutProgress | Pick<FileInfo, "name">;

/**
 * Encodes a header as CBOR, and bytes as a 0 followed by them. CBOR would copy the bytes once more
 * on each side. No header starts with a 0, which is a number in CBOR. Bytes that are not handed
 * over are copied once, before the next message is pulled.
 */
function createContentCodec<Header extends object>(): Codec<Header | Uint8Array> {
  const cbor = cborCodec<Header>();
  const encode = markAllocating((value: Header | Uint8Array) =>
    ArrayBuffer.isView(value) ? Buffer.concat([contentPrefix, value]) : cbor.encode(value),
  );
  return {
    encode: markHandOver(encode, (value) => {
      if (!ArrayBuffer.isView(value)) return takeOver(contentPrefix, value);
      if (value.length < minFreedBytes) return null;
      return { prefix: contentPrefix, bytes: copyToOwnBuffer(value) };
    }),
    decode: (bytes) => (bytes[0] === 0 ? bytes.subarray(1) : cbor.decode(bytes)),
  };
}

function takeOver(prefix: Uint8Array, value: object): MessageParts | null {
  return "handedOver" in value ? { prefix, bytes: (value as HandOver).handedOver } : null;
}

export const fileCallMethod: Method<FileCall, unknown> = defineCborMethod("octopii.file");

/** Streams the file's record, once its first bytes are at hand, and then its bytes. */
export const openFileMethod: StreamMethod<OpenRequest, FileRecord | Uint8Array> = defineStream(
  "octopii.file-open",
  {
    request: cborCodec(),
    response: createContentCodec<FileRecord>(),
    cancelOnClose: true,
  },
);

/** Takes the request and then the bytes. Streams the progress, and then the result. */
export const putFileMethod: StreamMethod<PutRequest | Uint8Array, PutReply> = defineStream(
  "octopii.file-put",
  {
    request: createContentCodec<PutRequest>(),
    response: cborCodec(),
  },
);

/** See `Client.listMissingFilesAt`. */
export const missingFilesMethod: Method<void, (FileInfo & { readonly isLost: boolean })[]> =
  defineNullaryMethod("octopii.file-missing");

/** A node below this cluster version would ignore `ignoreGrace` in the request of a purge. */
export const ignoreGraceVersion = 4;

/** Encodes `ignoreGrace`. False is an empty request, as it is below {@link ignoreGraceVersion}. */
const ignoreGraceCodec: Codec<boolean> = {
  encode: (ignoreGrace) => (ignoreGrace ? Uint8Array.of(1) : new Uint8Array()),
  decode: (bytes) => bytes[0] === 1,
};

/** See `Client.purgeUploads`. */
export const purgeUploadsMethod: Method<boolean, PurgedUploads> = defineMethod(
  "octopii.file-purge",
  { request: ignoreGraceCodec, response: cborCodec() },
);

/** Carries {@link purgeUploadsMethod} to the leader. */
export const collectUploadsMethod: Method<boolean, PurgedUploads> = defineMethod(
  "octopii.file-collect",
  { request: ignoreGraceCodec, response: cborCodec() },
);

/** A file, and the member that is most likely to have it. */
export type WantedFile = FileContent & { readonly node?: NodeId };
/** `bytes` is the whole content of a small file, which saves the fetch. */
export type HoldRequest = WantedFile & { readonly bytes?: Uint8Array };
export interface HoldState extends Pick<PutProgress, "bytes" | "isDurable"> {
  /** Set if the member first has to store this many bytes of earlier puts. */
  readonly backlogBytes?: number;
}
export interface CopyRequest extends FileContent {
  readonly start: number;
  /** Exclusive. */
  readonly end: number;
  /** Whether the reader is one of a limited number, unlike a download, and may get large chunks. */
  readonly isBulk?: boolean;
}

/** The ID becomes a path, so it is checked even though a member has sent it. */
function checkContent<Request extends FileContent>(value: unknown): Request {
  const { start = 0, end = 0 } = objectOrEmpty(value);
  if (isFileContent(value) && [start, end].every(Number.isSafeInteger)) return value as Request;
  throw new TypeError("The description of the file is malformed.");
}

/**
 * Makes a member store a file. It responds once it has, or after a short while with its progress.
 */
export const holdMethod: Method<HoldRequest, HoldState> = defineMethod("octopii.file-hold", {
  request: cborCodec({ check: checkContent<HoldRequest> }),
  response: cborCodec(),
  gather: true,
});

/** Streams a member's own copy. Fails with `FILE_LOST` where that is missing or damaged. */
export const copyMethod: StreamMethod<CopyRequest, Uint8Array> = defineStream("octopii.file-copy", {
  request: cborCodec({ check: checkContent<CopyRequest> }),
  // Each block is read into a buffer of its own, so RPC need not copy even one that it cannot free.
  response: {
    ...bytesCodec,
    encode: markHandOver(markAllocating(bytesCodec.encode), (value) => takeOver(noPrefix, value)),
  },
  cancelOnClose: true,
});

/** The IDs and sizes of a pack's members, in their order. */
export type PackList = readonly [ids: string[], sizes: number[]];

function checkIds(value: unknown): readonly string[] {
  if (Array.isArray(value) && value.every(isFileId)) return value;
  throw new TypeError("The list of files is malformed.");
}

/**
 * Streams each of a member's packs that has one of these files: its list, and then its members'
 * bytes, which the receiver must verify. Small files with copies of their own follow in the same
 * form. Release 0.1.0 lacks this method.
 */
export const packsMethod: StreamMethod<readonly string[], PackList | Uint8Array> = defineStream(
  "octopii.file-packs",
  {
    request: cborCodec({ check: checkIds }),
    response: createContentCodec<PackList>(),
    cancelOnClose: true,
  },
);

/** Returns whether a member has applied an index, and holds every file up to it. */
export const holdsAllMethod: Method<number, boolean> = defineCborMethod("octopii.file-holds-all");

/** Returns the tags of the puts that a member is running. */
export const claimsMethod: Method<void, string[]> = defineNullaryMethod("octopii.file-claims");
