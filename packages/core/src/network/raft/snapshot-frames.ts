import { createHash, type Hash } from "node:crypto";
import { addLengthPrefix, sanitizeText, toDataView } from "@octopii/common";
import type { NodeId } from "@octopii/interfaces";
import { decodeMessages, encodeMessages, type InstallSnapshot } from "@octopii/raft";
import { interrupted } from "../../types/snapshot-error.js";

/**
 * The protocol name and version of snapshot streams. Each frame is a little-endian u32 length, a
 * one-byte kind, and a payload.
 *
 * | kind | from the sender | payload |
 * | --- | --- | --- |
 * | 1 | once, first | the `InstallSnapshot` message, encoded by `encodeMessages` |
 * | 2 | any number | 1 to 65,536 bytes of data |
 * | 3 | once, last | u64 data length, then the SHA-256 of all kind 1 and 2 payloads |
 *
 * | kind | from the receiver | payload |
 * | --- | --- | --- |
 * | 4 | once, at any time | empty: the snapshot was accepted or is no longer needed |
 * | 5 | once, at any time | UTF-8: reason the snapshot was rejected |
 */
export const snapshotProtocol = "octopii/raft-snapshot/1";

/** Larger than {@link maxDataBytes} and than a message with the maximum number of members. */
export const maxFrameBytes: number = 128 * 1024;
/** The data limit of one frame. With the stream's window, it bounds the memory of a transfer. */
export const maxDataBytes: number = 64 * 1024;

const kinds = { message: 1, data: 2, end: 3, accepted: 4, rejected: 5 } as const;
const endBytes = 1 + 8 + 32;

/** The reason may come from a peer and is printed to logs and terminals, so it is sanitized. */
const maxReasonChars = 512;

/** Encodes the sender's frames. */
export class SnapshotEncoder {
  readonly #hash: Hash = createHash("sha256");
  #bytes = 0;

  /** @throws {RangeError} if the configuration is invalid. */
  message(message: InstallSnapshot): Uint8Array[] {
    const chunks = encodeMessages([message]);
    for (const chunk of chunks) this.#hash.update(chunk);
    return frame(kinds.message, chunks);
  }

  /** @param data - 1 to {@link maxDataBytes} bytes. Not copied. */
  data(data: Uint8Array): Uint8Array[] {
    this.#hash.update(data);
    this.#bytes += data.length;
    return frame(kinds.data, [data]);
  }

  end(): Uint8Array[] {
    const length = new Uint8Array(8);
    new DataView(length.buffer).setBigUint64(0, BigInt(this.#bytes), true);
    return frame(kinds.end, [length, this.#hash.digest()]);
  }
}

/** Decodes the sender's frames. Every method throws `SNAPSHOT_INTERRUPTED` on invalid input. */
export class SnapshotDecoder {
  readonly #hash: Hash = createHash("sha256");
  #bytes = 0;

  /** @param from - The sender's ID, as authenticated by its connection. */
  message(bytes: Uint8Array, from: NodeId): InstallSnapshot {
    if (bytes[0] !== kinds.message)
      throw interrupted("The snapshot stream does not start with a message frame.");
    const body = bytes.subarray(1);
    const messages = decodeMessages(body);
    if (typeof messages === "string")
      throw interrupted(`Cannot decode the snapshot's message: ${messages}`);
    const [message] = messages;
    if (messages.length !== 1 || message?.type !== "InstallSnapshot")
      throw interrupted("The snapshot's message frame does not hold exactly one InstallSnapshot.");
    if (message.from !== from)
      throw interrupted(
        `The snapshot sent by node ${from} claims to be from node ${message.from}.`,
      );
    this.#hash.update(body);
    return message;
  }

  /** Returns the frame's data, or null for the end frame once length and checksum are verified. */
  data(bytes: Uint8Array): Uint8Array | null {
    if (bytes[0] === kinds.end) return this.#end(bytes);
    if (bytes[0] !== kinds.data || bytes.length === 1)
      throw interrupted("The snapshot stream contains an invalid frame.");
    const data = bytes.subarray(1);
    this.#hash.update(data);
    this.#bytes += data.length;
    return data;
  }

  #end(bytes: Uint8Array): null {
    if (bytes.length !== endBytes)
      throw interrupted("The snapshot's end frame has an invalid length.");
    const length = toDataView(bytes).getBigUint64(1, true);
    if (length !== BigInt(this.#bytes))
      throw interrupted(
        `The snapshot declares ${length} bytes of data, but ${this.#bytes} were received.`,
      );
    if (!this.#hash.digest().equals(bytes.subarray(9)))
      throw interrupted("The snapshot's checksum does not match.");
    return null;
  }
}

/**
 * Encodes the receiver's response.
 * @param rejection - The reason, or null if the snapshot was accepted.
 */
export function encodeResponse(rejection: string | null): Uint8Array[] {
  return rejection === null
    ? frame(kinds.accepted, [])
    : frame(kinds.rejected, [new TextEncoder().encode(sanitize(rejection))]);
}

/**
 * Returns the reason for a rejection, or null if the snapshot was accepted.
 * @throws {SnapshotError} `SNAPSHOT_INTERRUPTED` if the frame is not a response.
 */
export function decodeResponse(bytes: Uint8Array): string | null {
  if (bytes[0] === kinds.accepted && bytes.length === 1) return null;
  if (bytes[0] === kinds.rejected) return sanitize(new TextDecoder().decode(bytes.subarray(1)));
  throw interrupted("The response to the snapshot is invalid.");
}

function frame(kind: number, chunks: readonly Uint8Array[]): Uint8Array[] {
  return addLengthPrefix([new Uint8Array([kind]), ...chunks]);
}

function sanitize(text: string): string {
  return sanitizeText(text, maxReasonChars);
}
