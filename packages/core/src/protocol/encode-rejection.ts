import { encodeWithin } from "@octopii/common";
import { containsTemporal } from "@octopii/machine-common";
import type { Codec } from "@octopii/rpc";
import { defaultRejectionCode, isRejection, Rejection } from "../types/state-machine.ts";
import { createStoredCodec } from "./stored-codec.ts";

/** A {@link Rejection} that shares no objects with the state machine. */
export interface EncodedRejection {
  /** The message. */
  readonly rejection: string;
  /** `{ code, data }` as CBOR. Absent if the rejection has neither. */
  readonly fields?: Uint8Array | undefined;
}

export const droppedRejection: EncodedRejection = {
  rejection: "The command was rejected, but the reason is no longer kept.",
};

type Fields = Partial<Pick<Rejection, "code" | "data">>;

const fieldsCodec: Codec<Fields> = createStoredCodec();
const opaqueCodec: Codec<Fields> = createStoredCodec({ opaqueTemporal: true });
/** Fits into the 16 KiB of an RPC error's details. */
const maxFieldsBytes = 15 * 1024;

/**
 * A rejection often quotes the command's input. If data that cannot be sent were an error, a caller
 * could halt every replica with one large input. Such data is therefore omitted, for local callers
 * too, and the message says so. The note is constant, because replicas compare their results.
 * @param allowsTemporal - False for an entry from before cluster version 3. The replicas that first
 *   applied it omitted data with a Temporal value, so one that replays it must do the same.
 */
export function encodeRejection(rejection: Rejection, allowsTemporal = true): EncodedRejection {
  // A subclass's field, such as `code = 404`, bypasses the constructor's check. Decoding it would
  // then throw, which halts every replica of a typed machine.
  const code = String(rejection.code ?? defaultRejectionCode);
  const message = String(rejection.message);
  const { data } = rejection;
  if (code === defaultRejectionCode && data === undefined) return { rejection: message };
  const fields = tryEncode({ code, data });
  if (fields !== undefined && (allowsTemporal || !containsTemporal(data)))
    return { rejection: message, fields };
  const note = `The rejection's data was omitted. Use plain data, of at most ${maxFieldsBytes} bytes with the code.`;
  return { rejection: `${message} (${note})`, fields: tryEncode({ code }) };
}

export function decodeRejection({ rejection, fields }: EncodedRejection): Rejection {
  // Decode a copy, because the caller may modify the byte arrays in its data.
  return new Rejection(rejection, fields && fieldsCodec.decode(new Uint8Array(fields)));
}

/** For a replica, which encodes the rejection again, and may not know its time zones. */
export const decodeOpaqueRejection = ({ rejection, fields }: EncodedRejection): Rejection =>
  new Rejection(rejection, fields && opaqueCodec.decode(fields));

/** Returns a rejection as a remote caller receives it: of the base class, with its own data. */
export const copyRejection = (rejection: Rejection): Rejection =>
  decodeRejection(encodeRejection(rejection));

/**
 * Rethrows the error of a query. A local query's rejection passes through neither the log nor the
 * network, so it would keep its subclass, and its data could refer to the state. It is copied here.
 */
export function rethrowQueryError(error: unknown): never {
  throw isRejection(error) ? copyRejection(error) : error;
}

function tryEncode(fields: Fields): Uint8Array | undefined {
  try {
    const bytes = encodeWithin(fieldsCodec, fields, maxFieldsBytes);
    return bytes.length <= maxFieldsBytes ? new Uint8Array(bytes) : undefined;
  } catch {
    return undefined;
  }
}
