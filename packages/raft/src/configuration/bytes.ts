import { ByteReader, MalformedBytes } from "../wire/byte-reader.ts";
import { type ConfigChangeError, createChangeError } from "./change-error.ts";

/** A decoded value, or the reason why the bytes are invalid. Decoders never throw. */
export type DecodeOutcome<Value> =
  | { readonly accepted: true; readonly value: Value }
  | { readonly accepted: false; readonly rejection: ConfigChangeError };

/**
 * Decodes a record that starts with its format version and fills `bytes` exactly.
 * @param read - reads the fields after the version. Throws `MalformedBytes` if they are invalid.
 */
export function decodeRecord<Value>(
  bytes: Uint8Array,
  name: string,
  version: number,
  read: (reader: ByteReader) => Value,
): DecodeOutcome<Value> {
  try {
    const reader = new ByteReader(bytes);
    const found = reader.u8();
    if (found !== version) {
      const message = `Unsupported format version ${found} of ${name}: upgrade @octopii/raft on this node`;
      return { accepted: false, rejection: createChangeError("unknownVersion", message) };
    }
    const value = read(reader);
    if (reader.remaining > 0) throw new MalformedBytes(`${reader.remaining} bytes are left over`);
    return { accepted: true, value };
  } catch (error) {
    if (!(error instanceof MalformedBytes)) throw error;
    const message = `Invalid ${name}: ${error.message}; restore the data from a healthy member`;
    return { accepted: false, rejection: createChangeError("malformed", message) };
  }
}
