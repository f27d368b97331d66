import { toDataView } from "@octopii/common";
import { RecordType, recordHeaderBytes } from "../../src/format/format.ts";
import type { Hasher } from "../../src/format/hasher.ts";
import { writeRecordHeader } from "../../src/format/record-codec.ts";

/**
 * Builds a checksummed record of topic 1 as documented. Returns it with the offset at which it is
 * valid.
 */
export function checksummedRecord(
  index: number,
  payload: Uint8Array,
  seed: bigint,
  hasher: Hasher,
): { whole: Buffer; position: number } {
  const position = index * 1_000_003;
  const whole = Buffer.alloc(recordHeaderBytes + payload.length);
  const view = toDataView(whole);
  writeRecordHeader(view, 0, payload.length, RecordType.append, 1, index);
  whole.set(payload, recordHeaderBytes);
  view.setBigUint64(16, BigInt(position), true);
  view.setBigUint64(16, hasher.hash(whole, seed), true);
  return { whole, position };
}
