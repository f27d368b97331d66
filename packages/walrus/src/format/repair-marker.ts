import { logIdBytes, repairMagic } from "./format.js";
import type { Hasher } from "./hasher.js";
import { checkMarkBytes, encodeMark } from "./marker.js";

const remedy =
  "Nothing was changed; restore it from a backup, or have the log repaired, which then gets a new id.";

/**
 * The mark of a repair that lost something. It has of its own: log id (16), new id (16). From then on the log goes by the new one, so that
 * whoever counts on all that it held does not take it for the same.
 */
export interface RepairMarker {
  /** As the segments have it. */
  readonly logId: Uint8Array;
  readonly newId: Uint8Array;
}

export function encodeRepairMarker({ logId, newId }: RepairMarker, hasher: Hasher): Uint8Array {
  return encodeMark(repairMagic, hasher, (bytes) => {
    bytes.set(logId, 16);
    bytes.set(newId, 32);
  });
}

/** @throws {WalrusError} `OCTOPII_WALRUS_CORRUPT`, `OCTOPII_WALRUS_UNSUPPORTED_VERSION` */
export function decodeRepairMarker(file: string, bytes: Uint8Array, hasher: Hasher): RepairMarker {
  checkMarkBytes(file, bytes, repairMagic, hasher, "the mark of a repair", remedy);
  return { logId: bytes.slice(16, 16 + logIdBytes), newId: bytes.slice(32, 32 + logIdBytes) };
}
