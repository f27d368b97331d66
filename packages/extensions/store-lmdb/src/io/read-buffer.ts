/**
 * The addon of `lmdb` copies each small value into one buffer per thread. If a second copy of the
 * package loads the same binary, as with pnpm's hard links, the addon switches to that copy's
 * buffer. The first copy then keeps returning its last value, whose checksums are still valid for
 * that key. Each read therefore leaves a mark in the buffer, which the next one must overwrite.
 */
import { readU32, writeU32 } from "@octopii/common";
import * as lmdb from "lmdb";

/** A large value is a read-only view of the file instead, which lacks `isGlobal`. */
type ReadBuffer = Uint8Array & { readonly isGlobal?: boolean };

/** Replaces both checksums, so an intact row matches with a probability of 2^-64. */
const mark = 0x3a5c_96e1;

const getFirstBuffer = (): ReadBuffer | undefined =>
  (lmdb as { nativeAddon?: { globalBuffer?: ReadBuffer } }).nativeAddon?.globalBuffer;

/** @param buffer - The result of a read. Default: the buffer that the first read will use. */
export function markReadBuffer(buffer: ReadBuffer | undefined = getFirstBuffer()): void {
  if (buffer?.isGlobal !== true) return;
  writeU32(buffer, 0, mark);
  writeU32(buffer, 4, mark);
}

/** @throws if the addon has not written to `buffer` since it was marked. */
export function checkReadBuffer(buffer: ReadBuffer): void {
  if (buffer.length >= 8 && readU32(buffer, 0) === mark && readU32(buffer, 4) === mark)
    throw new Error(
      "a second copy of the package lmdb has taken over its read buffer; load only one copy in this process",
    );
}
