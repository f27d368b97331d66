import { concatBytes } from "@octopii/common";
import { encodeMessage, Reader } from "./bytes.ts";

/** The ALPN name of a peer that can renew a connection. It otherwise speaks `octopii/1`. */
export const renewalProtocol = "octopii/2";

/** One message of a renewal stream. FORMAT.md has the encoding. */
export type RenewalMessage =
  /** A datagram of the next generation's handshake. */
  | { readonly type: "handshake"; readonly datagram: Uint8Array }
  /** The sender now writes to the next generation. It wrote this much stream data to this one. */
  | { readonly type: "switch"; readonly writtenBytes: number }
  /** The sender has read all stream data of the previous generation. */
  | { readonly type: "drained" };

const types = { handshake: 1, switch: 2, drained: 3 } as const;

/** Encodes one message. */
export function encodeRenewal(message: RenewalMessage): Uint8Array {
  if (message.type === "handshake")
    return concatBytes([encodeMessage(types.handshake, message.datagram.length), message.datagram]);
  return encodeMessage(types[message.type], message.type === "switch" ? message.writtenBytes : 0);
}

/** Decodes the first message in `bytes`, and returns it with its length. */
export function decodeRenewal(
  bytes: Uint8Array,
): { readonly message: RenewalMessage; readonly length: number } | "incomplete" | "invalid" {
  const reader = new Reader(bytes);
  const type = reader.byte();
  const value = reader.varint();
  let message: RenewalMessage | null = null;
  if (type === types.handshake) message = { type: "handshake", datagram: reader.view(value) };
  else if (type === types.switch) message = { type: "switch", writtenBytes: value };
  else if (type === types.drained) message = { type: "drained" };
  if (reader.failed) return "incomplete";
  return message === null ? "invalid" : { message, length: reader.offset };
}
