import { aUint8Array, checkArgument } from "@octopii/common";
import type { NodeId } from "@octopii/interfaces";
import { aConfiguration } from "./argument-rules.js";
import { ByteReader, ByteWriter, type DecodeOutcome, malformed, unknownVersion } from "./bytes.js";
import { type Configuration, maxConfigurationMembers } from "./configuration.js";
import { validateConfiguration } from "./validate.js";

/**
 * Format 1, numbers little-endian:
 *
 * | bytes | what |
 * | --- | --- |
 * | 1 | format version: 1 |
 * | 1 | flags: bit 0 is `autoLeave`, the others are 0 |
 * | 4 × 2 | how many voters, outgoing voters, learners, learners next |
 * | 8 each | the ids, list after list |
 */
const version = 1;
const headerBytes = 10;
const autoLeaveFlag = 1;
const recordName = "membership configuration";

/**
 * Encodes a configuration for snapshots and storage.
 * @throws RangeError if it fails {@link validateConfiguration}.
 */
export function encodeConfiguration(configuration: Configuration): Uint8Array {
  checkArgument("encodeConfiguration()", "configuration", configuration, aConfiguration);
  const problem = validateConfiguration(configuration);
  if (problem !== null) throw new RangeError(problem.message);
  const lists = [
    configuration.voters,
    configuration.votersOutgoing,
    configuration.learners,
    configuration.learnersNext,
  ];
  const ids = lists.flat();
  const writer = new ByteWriter(headerBytes + 8 * ids.length);
  writer.u8(version);
  writer.u8(configuration.autoLeave ? autoLeaveFlag : 0);
  for (const list of lists) writer.u16(list.length);
  for (const id of ids) writer.u64(id);
  return writer.bytes;
}

/** Decodes and validates a configuration. Never throws. The result does not reference `bytes`. */
export function decodeConfiguration(bytes: Uint8Array): DecodeOutcome<Configuration> {
  checkArgument("decodeConfiguration()", "bytes", bytes, aUint8Array);
  const reader = new ByteReader(bytes);
  if (reader.remaining < 1) return malformed(recordName, "the record is empty");
  const found = reader.u8();
  if (found !== version) return unknownVersion(recordName, found);
  if (bytes.length < headerBytes)
    return malformed(recordName, `${bytes.length} bytes is shorter than the header`);
  const flags = reader.u8();
  if ((flags & ~autoLeaveFlag) !== 0) return malformed(recordName, `unknown flags ${flags}`);
  const counts = [reader.u16(), reader.u16(), reader.u16(), reader.u16()] as const;
  const total = counts[0] + counts[1] + counts[2] + counts[3];
  if (Math.max(...counts) > maxConfigurationMembers)
    return malformed(recordName, `a list is longer than ${maxConfigurationMembers} members`);
  if (reader.remaining !== 8 * total)
    return malformed(
      recordName,
      `expected ${8 * total} bytes for ${total} ids, found ${reader.remaining}`,
    );
  const configuration: Configuration = {
    voters: readIds(reader, counts[0]),
    votersOutgoing: readIds(reader, counts[1]),
    learners: readIds(reader, counts[2]),
    learnersNext: readIds(reader, counts[3]),
    autoLeave: flags === autoLeaveFlag,
  };
  const problem = validateConfiguration(configuration);
  return problem === null
    ? { accepted: true, value: configuration }
    : { accepted: false, rejection: problem };
}

function readIds(reader: ByteReader, count: number): NodeId[] {
  const ids: NodeId[] = [];
  for (let read = 0; read < count; read++) ids.push(reader.u64());
  return ids;
}
