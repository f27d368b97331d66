import { aUint8Array, checkArgument } from "@octopii/common";
import type { NodeId } from "@octopii/interfaces";
import { type ByteReader, MalformedBytes } from "../wire/byte-reader.js";
import { ByteWriter } from "../wire/byte-writer.js";
import { type DecodeOutcome, decodeRecord } from "./bytes.js";
import {
  aConfiguration,
  type Configuration,
  maxConfigurationMembers,
  memberLists,
} from "./configuration.js";
import { findConfigurationError } from "./validate.js";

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

/**
 * Encodes a configuration for snapshots and storage.
 * @throws RangeError if its lists are invalid or contradict each other.
 */
export function encodeConfiguration(configuration: Configuration): Uint8Array {
  checkArgument("encodeConfiguration()", "configuration", configuration, aConfiguration);
  const problem = findConfigurationError(configuration);
  if (problem !== null) throw new RangeError(problem.message);
  const lists = memberLists.map((name) => configuration[name]);
  const ids = lists.flat();
  const bytes = new Uint8Array(headerBytes + 8 * ids.length);
  const writer = new ByteWriter(bytes);
  writer.u8(version);
  writer.u8(configuration.autoLeave ? autoLeaveFlag : 0);
  for (const list of lists) writer.u16(list.length);
  for (const id of ids) writer.u64(id);
  return bytes;
}

/** Decodes and validates a configuration. Never throws. The result does not reference `bytes`. */
export function decodeConfiguration(bytes: Uint8Array): DecodeOutcome<Configuration> {
  checkArgument("decodeConfiguration()", "bytes", bytes, aUint8Array);
  const decoded = decodeRecord(bytes, "membership configuration", version, readConfiguration);
  const problem = decoded.accepted ? findConfigurationError(decoded.value) : null;
  return problem === null ? decoded : { accepted: false, rejection: problem };
}

function readConfiguration(reader: ByteReader): Configuration {
  const flags = reader.u8();
  if ((flags & ~autoLeaveFlag) !== 0) throw new MalformedBytes(`unknown flags ${flags}`);
  const counts = [reader.u16(), reader.u16(), reader.u16(), reader.u16()] as const;
  if (Math.max(...counts) > maxConfigurationMembers)
    throw new MalformedBytes(`a list is longer than ${maxConfigurationMembers} members`);
  const readIds = (length: number): NodeId[] => Array.from({ length }, () => reader.u64());
  return {
    voters: readIds(counts[0]),
    votersOutgoing: readIds(counts[1]),
    learners: readIds(counts[2]),
    learnersNext: readIds(counts[3]),
    autoLeave: flags === autoLeaveFlag,
  };
}
