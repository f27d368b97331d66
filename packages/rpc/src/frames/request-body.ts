import { readU32 } from "@octopii/common";
import { readMethodName } from "../method.ts";
import { frameFlags, frameTypes, timeoutFieldBytes } from "./frame-format.ts";
import { type MetadataDecoder, noMetadata, type RpcMetadata } from "./metadata.ts";

/** The body of a REQUEST or ONE_WAY frame. */
export interface RequestBody {
  /** The caller's remaining time. 0 in ONE_WAY. */
  readonly remainingMs: number;
  readonly method: string;
  readonly metadata: RpcMetadata;
  /** The size of the metadata block, including its length field. */
  readonly metadataBytes: number;
  /** A view of the frame. */
  readonly payload: Uint8Array;
}

/** Decodes `bytes[start, end)`. Returns an error message if the body is malformed. */
export function decodeRequestBody(
  frameType: number,
  flags: number,
  methodLength: number,
  bytes: Uint8Array,
  start: number,
  end: number,
  metadataDecoder: MetadataDecoder,
): RequestBody | string {
  const methodStart = frameType === frameTypes.request ? start + timeoutFieldBytes : start;
  const methodEnd = methodStart + methodLength;
  if (methodLength === 0) return "A frame has an empty method name.";
  if (methodEnd > end) return "A frame's method name is truncated.";
  const remainingMs = frameType === frameTypes.request ? readU32(bytes, start) : 0;
  const method = readMethodName(bytes, methodStart, methodEnd);
  let payloadStart = methodEnd;
  let metadata = noMetadata;
  if ((flags & frameFlags.metadata) !== 0) {
    const block = metadataDecoder.decode(bytes, methodEnd, end);
    if (typeof block === "string") return block;
    payloadStart = block.next;
    metadata = block.metadata;
  }
  // `subarray` could return a Buffer, whose `slice` does not copy as handlers would expect.
  const payload = new Uint8Array(bytes.buffer, bytes.byteOffset + payloadStart, end - payloadStart);
  return { remainingMs, method, metadata, metadataBytes: payloadStart - methodEnd, payload };
}
