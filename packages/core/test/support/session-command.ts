import {
  maxEnvelopeOverheadBytes,
  type SessionCommand,
  type SessionHeader,
  writeSessionHeader,
} from "../../src/protocol/envelope.ts";

/** @param fields - Without a position, the command has no order. */
export function encodeSessionCommand(
  fields: Omit<SessionCommand, "kind" | "position" | "previous"> & Partial<SessionHeader>,
  isResent = false,
): Uint8Array {
  const bytes = new Uint8Array(maxEnvelopeOverheadBytes + fields.command.length);
  bytes.set(fields.command, maxEnvelopeOverheadBytes);
  return writeSessionHeader(bytes, { position: 0, previous: 0, ...fields }, isResent);
}
