import { aUint8Array, checkArgument } from "@octopii/common";
import { aChange } from "./argument-rules.js";
import { ByteReader, ByteWriter, type DecodeOutcome, malformed, unknownVersion } from "./bytes.js";
import {
  type ConfigurationChange,
  type MemberChange,
  type MemberChangeType,
  maxChangeContextBytes,
  maxConfigurationChanges,
  type Transition,
  validateConfigurationChange,
} from "./change.js";

/**
 * Format 1, numbers little-endian:
 *
 * | bytes | what |
 * | --- | --- |
 * | 1 | format version: 1 |
 * | 1 | transition: 0 auto, 1 implicit, 2 explicit |
 * | 2 | how many steps |
 *
 * and for each step
 *
 * | bytes | what |
 * | --- | --- |
 * | 8 | node id |
 * | 1 | type: 1 addVoter, 2 addLearner, 3 removeNode, 4 updateNode |
 * | 1 | 1 if it has a context, otherwise 0 |
 * | 2 | the context's length |
 * | … | the context |
 */
const version = 1;
const headerBytes = 4;
const stepBytes = 12;
const recordName = "configuration change";

const transitionCodes: Readonly<Record<Transition, number>> = { auto: 0, implicit: 1, explicit: 2 };
const transitionsByCode: readonly (Transition | undefined)[] = ["auto", "implicit", "explicit"];
const typeCodes: Readonly<Record<MemberChangeType, number>> = {
  addVoter: 1,
  addLearner: 2,
  removeNode: 3,
  updateNode: 4,
};
const typesByCode: readonly (MemberChangeType | undefined)[] = [
  undefined,
  "addVoter",
  "addLearner",
  "removeNode",
  "updateNode",
];

/**
 * Encodes a change as the data of a `configuration` entry.
 * @throws RangeError if it is malformed or exceeds a limit. Call
 *   {@link validateConfigurationChange} first.
 */
export function encodeConfigurationChange(change: ConfigurationChange): Uint8Array {
  checkArgument("encodeConfigurationChange()", "change", change, aChange);
  const problem = validateConfigurationChange(change);
  if (problem !== null) throw new RangeError(problem.message);
  let length = headerBytes;
  for (const { context } of change.changes) length += stepBytes + (context?.length ?? 0);
  const writer = new ByteWriter(length);
  writer.u8(version);
  writer.u8(transitionCodes[change.transition]);
  writer.u16(change.changes.length);
  for (const { type, nodeId, context } of change.changes) {
    writer.u64(nodeId);
    writer.u8(typeCodes[type]);
    writer.u8(context === undefined ? 0 : 1);
    writer.u16(context?.length ?? 0);
    if (context !== undefined) writer.raw(context);
  }
  return writer.bytes;
}

/**
 * Decodes a change. Never throws. The contexts are views of `bytes`, which must not be modified
 * afterwards.
 */
export function decodeConfigurationChange(bytes: Uint8Array): DecodeOutcome<ConfigurationChange> {
  checkArgument("decodeConfigurationChange()", "bytes", bytes, aUint8Array);
  const reader = new ByteReader(bytes);
  if (reader.remaining < 1) return malformed(recordName, "the record is empty");
  const found = reader.u8();
  if (found !== version) return unknownVersion(recordName, found);
  if (bytes.length < headerBytes)
    return malformed(recordName, `${bytes.length} bytes is shorter than the header`);
  const transitionCode = reader.u8();
  const transition = transitionsByCode[transitionCode];
  if (transition === undefined)
    return malformed(recordName, `unknown transition ${transitionCode}`);
  const count = reader.u16();
  if (count > maxConfigurationChanges)
    return malformed(recordName, `${count} steps exceed the limit of ${maxConfigurationChanges}`);
  const changes: MemberChange[] = [];
  for (let read = 0; read < count; read++) {
    const step = readStep(reader);
    if (typeof step === "string")
      return malformed(recordName, `step ${read + 1} of ${count} ${step}`);
    changes.push(step);
  }
  return reader.remaining === 0
    ? { accepted: true, value: { transition, changes } }
    : malformed(recordName, `${reader.remaining} bytes follow the last step`);
}

/** @returns the step, or a description of the problem. */
function readStep(reader: ByteReader): MemberChange | string {
  if (reader.remaining < stepBytes) return "is truncated";
  const nodeId = reader.u64();
  if (!Number.isSafeInteger(nodeId)) return "has a node id that is not a safe integer";
  const typeCode = reader.u8();
  const type = typesByCode[typeCode];
  if (type === undefined) return `has unknown type ${typeCode}`;
  const hasContext = reader.u8();
  const length = reader.u16();
  if (hasContext > 1 || (hasContext === 0 && length > 0)) return "has an invalid context flag";
  if (length > maxChangeContextBytes)
    return `has a context of ${length} bytes, more than ${maxChangeContextBytes}`;
  if (length > reader.remaining) return "has a truncated context";
  return hasContext === 0 ? { type, nodeId } : { type, nodeId, context: reader.raw(length) };
}
