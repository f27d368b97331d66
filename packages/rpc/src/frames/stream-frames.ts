import { readU32, writeU32 } from "@octopii/common";
import { frameTypes, lengthBytes } from "./frame-format.js";

const creditBytes = 4;

/** Whether a frame type is MESSAGE, BATCH, CREDIT or END. */
export function isStreamFrame(type: number): boolean {
  return type >= frameTypes.message && type <= frameTypes.end;
}

export function encodeCredit(bytes: number): Uint8Array {
  const body = new Uint8Array(creditBytes);
  writeU32(body, 0, bytes);
  return body;
}

/** Whether `body` is well-formed for a frame of a streaming call. */
export function isValidStreamBody(type: number, body: Uint8Array): boolean {
  if (type === frameTypes.credit) return body.length === creditBytes;
  if (type !== frameTypes.batch) return true;
  let offset = 0;
  while (offset + lengthBytes <= body.length) offset += lengthBytes + readU32(body, offset);
  return offset > 0 && offset === body.length;
}
