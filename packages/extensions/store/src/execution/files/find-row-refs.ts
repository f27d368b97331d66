import { findFileRefs } from "@octopii/machine-common/file-refs";
import { getTableName } from "../../data/encoding/keys.ts";
import { decodeValue } from "../../data/encoding/values.ts";
import type { RowAccess } from "../../data/tables/row-access.ts";

/** CBOR's tag 48016. It precedes a text that has a byte order mark or an unpaired surrogate. */
const utf16Tag = "\xd9\xbb\x90";
const utf16TagBytes = Buffer.from(utf16Tag, "latin1");
/** Up to this size, copying a value into a string costs no more than searching its bytes twice. */
const maxCopiedBytes = 512;

/** Such a text is stored as UTF-16, which puts a zero byte after each character of a reference. */
function findValueRefs(value: Uint8Array): string[] | null {
  if (value.length > maxCopiedBytes && !Buffer.prototype.includes.call(value, utf16TagBytes))
    return findFileRefs(value);
  const text: string = Buffer.prototype.toString.call(value, "latin1");
  return findFileRefs(text.includes(utf16Tag) ? text.replaceAll("\0", "") : text);
}

/** Returns the references in a row's key and in its encoded value, or null. */
export function findRowRefs(key: string, value: Uint8Array | undefined): string[] | null {
  if (value === undefined) return null;
  const inKey = findFileRefs(key);
  const inValue = findValueRefs(value);
  return inKey && inValue ? inKey.concat(inValue) : (inKey ?? inValue);
}

/**
 * Like {@link findRowRefs}, but exact and slower, for an application's row or the input of a job or
 * a timer. Some headers of CBOR are hexadecimal digits, so a text that ends in a cut reference can
 * seem to have a whole one until it is decoded.
 */
export function findDecodedRefs(access: RowAccess, key: string, value: Uint8Array): Set<string> {
  const refs = new Set(findFileRefs(key));
  const visit = (part: unknown): void => {
    if (typeof part === "string") for (const ref of findFileRefs(part) ?? []) refs.add(ref);
    else if (ArrayBuffer.isView(part)) {
      const bytes = new Uint8Array(part.buffer, part.byteOffset, part.byteLength);
      for (const ref of findFileRefs(bytes) ?? []) refs.add(ref);
    } else if (Array.isArray(part) || part instanceof Map || part instanceof Set)
      for (const item of part) visit(item);
    else if (typeof part === "object" && part !== null) visit(Object.entries(part));
  };
  if (key[0] !== "$") visit(access.getStructures(getTableName(key)).decodeOpaque(value));
  // An input is encoded twice. That of a job may be a list with the output of its schema.
  else
    for (const part of [decodeValue(value)].flat())
      if (part instanceof Uint8Array) visit(decodeValue(part));
  return refs;
}
