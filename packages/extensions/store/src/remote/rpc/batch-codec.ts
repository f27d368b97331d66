import { type Codec, cborCodec } from "@octopii/rpc";
import { asBuffer } from "../../data/encoding/rows.ts";
import { getSize, isFailure, type Result } from "../../execution/requests/batch.ts";

// A message is the length of its header (u32), the header in CBOR, and a list of values. The values
// are already encoded, and are kept out of the CBOR to avoid checking and copying them again.
// Each value starts with a tag byte. Tags 0 to 3 are indexes into `constants`. `numberTag` is
// followed by an f64, and `bytesTag` and `errorTag` by a length (u32) and that many bytes.
const constants: readonly unknown[] = [undefined, null, false, true];
const numberTag = 4;
const bytesTag = 5;
const errorTag = 6;

const headerCodec: Codec<unknown> = cborCodec();

export function encodeMessage(header: unknown, values: readonly Result[]): Uint8Array {
  const encoded = headerCodec.encode(header);
  let size = 4 + encoded.length;
  for (const value of values) size += getSize(value);
  const buffer = Buffer.allocUnsafe(size);
  buffer.set(encoded, buffer.writeUInt32BE(encoded.length));
  let at = 4 + encoded.length;
  for (const value of values) {
    if (typeof value === "number")
      at = buffer.writeDoubleBE(value, buffer.writeUInt8(numberTag, at));
    else if (typeof value === "object" && value !== null) {
      // A response to another process has no copied result.
      const bytes = isFailure(value) ? value[0] : (value as Uint8Array);
      buffer[at] = isFailure(value) ? errorTag : bytesTag;
      at = buffer.writeUInt32BE(bytes.length, at + 1);
      buffer.set(bytes, at);
      at += bytes.length;
    } else buffer[at++] = constants.indexOf(value);
  }
  return buffer.subarray(0, at);
}

/**
 * Decodes a message. Its values are views of `message`.
 * @throws if the message is malformed or has more than `maxValues` values.
 */
export function decodeMessage(message: Uint8Array, maxValues: number): [unknown, Result[]] {
  const buffer = asBuffer(message);
  const { buffer: memory, byteOffset } = message;
  let at = 0;
  const readBytes = (): Uint8Array => {
    const length = buffer.readUInt32BE(at);
    at += 4 + length;
    if (at > buffer.length) throw new RangeError("The batch is truncated.");
    return new Uint8Array(memory, byteOffset + at - length, length);
  };
  const header = headerCodec.decode(readBytes());
  const values: Result[] = [];
  while (at < buffer.length) {
    const tag = buffer[at++] as number;
    if (tag > errorTag || values.length === maxValues)
      throw new TypeError("The batch is malformed.");
    if (tag === bytesTag) values.push(readBytes());
    else if (tag === errorTag) values.push([readBytes()]);
    else if (tag === numberTag) {
      values.push(buffer.readDoubleBE(at));
      at += 8;
    } else values.push(constants[tag] as Result);
  }
  return [header, values];
}
