import { concatBytes, readU64, writeU64 } from "@octopii/common";
import { freeze } from "immer";
import type { EncodedRejection } from "../../protocol/encode-rejection.js";
import { CoreError } from "../../types/errors.js";
import { callMark } from "./call-codec.js";
import { decodeState, type EncodedState, encodeState, stateCodec } from "./state-codec.js";
import type { Delta } from "./state-delta.js";

/** The properties of an initial state, and those of the plain objects in it. */
export type Fields = ReadonlyMap<string, Fields>;

export interface Schema {
  readonly version: number;
  /** The fields that have received their initial value. If one is missing, it was deleted. */
  readonly fields: Fields;
}

/** Everything that a typed machine replicates. */
export interface Root {
  /** Null until the first entry, which logs the initial state. */
  readonly state: object | null;
  readonly schema: Schema;
}

export const emptyRoot: Root = { state: null, schema: { version: 1, fields: new Map() } };

/** What the leader logs for a command. `schema` is null if it is unchanged. */
export type Effect = [changes: Delta, result: Uint8Array, schema: Schema | null] | EncodedRejection;

/**
 * An entry or a snapshot is `0xfe, format u8, position u64`, and then CBOR. The position is the
 * number of entries that were applied before it.
 */
const mark = [0xfe, 2] as const;
const headerBytes = mark.length + 8;

function encode(position: number, body: object): Uint8Array {
  const header = new Uint8Array(headerBytes);
  header.set(mark);
  writeU64(header, mark.length, position);
  return concatBytes([header, stateCodec.encode(body)]);
}

/** Returns null if `bytes` does not have this format. */
export function readPosition(bytes: Uint8Array): number | null {
  const hasHeader = bytes.length >= headerBytes && bytes[0] === mark[0] && bytes[1] === mark[1];
  return hasHeader ? readU64(bytes, mark.length) : null;
}

export const encodeEntry: (position: number, effect: Effect) => Uint8Array = encode;

export const decodeEntry = (entry: Uint8Array): Effect =>
  stateCodec.decode(entry.subarray(headerBytes)) as Effect;

/**
 * Besides its own entries, the log of a typed machine may have two kinds that change nothing: an
 * empty one for a session's repeated command, and a call that no leader has run.
 * @throws {CoreError} `STATE_MACHINE_MISMATCH` for any other entry.
 */
export function checkEntryFormat(entry: Uint8Array): void {
  if (readPosition(entry) === null && entry.length > 0 && entry[0] !== callMark)
    throw formatError("The log");
}

export const encodeSnapshot = (position: number, { state, schema }: Root): Uint8Array =>
  encode(position, [state && encodeState(state), schema]);

/** @throws {CoreError} `STATE_MACHINE_MISMATCH` if the snapshot has another format. */
export function decodeSnapshot(bytes: Uint8Array): { position: number; root: Root } {
  const position = readPosition(bytes);
  if (position === null) throw formatError("The snapshot");
  const body = stateCodec.decode(bytes.subarray(headerBytes));
  const [state, schema] = body as [EncodedState | null, Schema];
  return { position, root: { state: state && freeze(decodeState(state), true), schema } };
}

const formatError = (subject: string): CoreError =>
  new CoreError(
    "OCTOPII_STATE_MACHINE_MISMATCH",
    `${subject} does not have format ${mark[1]} of defineStateMachine(). It is not damaged: a hand-written state machine or another version of @octopii/core wrote it. Start the node with that code, and copy the data to a new cluster through its queries.`,
  );
