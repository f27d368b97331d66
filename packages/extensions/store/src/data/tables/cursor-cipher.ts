import { createCipheriv, createHmac, timingSafeEqual } from "node:crypto";
import { encodeKey } from "../encoding/keys.ts";
import { decodeValue } from "../encoding/values.ts";
import type { RowAccess } from "./row-access.ts";

/** The row with the store's {@link CursorSecret}. */
export const cursorSecretKey: string = encodeKey("$settings", "cursorSecret");

/** The keys of the cursors of indexes. They are replicated, so a cursor works on every node. */
export interface CursorSecret {
  readonly macKey: Uint8Array;
  readonly cipherKey: Uint8Array;
  /** The log time until which unencrypted cursors, which earlier releases issued, are accepted. */
  readonly plainUntil: number;
}

const tagBytes = 16;
const lengthBytes = 2;
/** A position is padded to a multiple of this, so that a cursor does not show its exact length. */
const blockBytes = 64;

/** The last secret that each reader had. Decoding it takes half as long as the encryption. */
const secrets = new WeakMap<object, { readonly row: Buffer; readonly secret: CursorSecret }>();

function readSecret(reader: RowAccess["reader"]): CursorSecret | undefined {
  const row = reader.get(cursorSecretKey, true);
  if (row === undefined) return undefined;
  const known = secrets.get(reader);
  if (known?.row.equals(row)) return known.secret;
  const secret = decodeValue(row) as CursorSecret;
  secrets.set(reader, { row: Buffer.from(row), secret });
  return secret;
}

const createTag = ({ macKey }: CursorSecret, plain: Uint8Array): Buffer =>
  createHmac("sha256", macKey).update(plain).digest().subarray(0, tagBytes);

/** In counter mode, the same operation encrypts and decrypts. */
const applyCipher = ({ cipherKey }: CursorSecret, tag: Uint8Array, bytes: Uint8Array): Buffer =>
  createCipheriv("aes-256-ctr", cipherKey, tag).update(bytes);

/**
 * Returns the cursor of a position in an index. A position has a row's key and indexed values,
 * which the handler may not want to show, so it is encrypted. The authentication tag is also the
 * IV, as in the SIV construction. Equal positions therefore give equal cursors, which live queries
 * and the check of a migration's progress rely on.
 */
export function encryptCursor({ reader }: RowAccess, position: string): string {
  const secret = readSecret(reader);
  if (secret === undefined) return Buffer.from(position, "latin1").toString("base64url");
  const plain = Buffer.alloc(blockBytes * Math.ceil((lengthBytes + position.length) / blockBytes));
  plain.writeUInt16BE(position.length);
  plain.write(position, lengthBytes, "latin1");
  const tag = createTag(secret, plain);
  return Buffer.concat([tag, applyCipher(secret, tag, plain)]).toString("base64url");
}

/**
 * Returns the position of a cursor, which the caller must check, or "" if the store did not issue
 * it. A caller that could forge cursors would find a hidden key by bisection.
 */
export function decryptCursor({ reader, now }: RowAccess, cursor: string): string {
  const secret = readSecret(reader);
  const bytes = Buffer.from(cursor, "base64url");
  if (secret !== undefined && bytes.length % blockBytes === tagBytes) {
    const tag = bytes.subarray(0, tagBytes);
    const plain = applyCipher(secret, tag, bytes.subarray(tagBytes));
    if (timingSafeEqual(tag, createTag(secret, plain)))
      return plain.toString("latin1", lengthBytes, lengthBytes + plain.readUInt16BE());
  }
  return now < (secret?.plainUntil ?? Infinity) ? bytes.toString("latin1") : "";
}
