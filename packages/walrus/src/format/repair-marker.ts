import { logIdBytes, repairMagic } from "./format.js";
import type { Hasher } from "./hasher.js";
import { checkMarkerBytes, encodeMarker } from "./marker.js";

const remedy =
  "Nothing was changed. Restore this file from a backup, or repair the log, which gives it a new ID.";

/**
 * Left by a repair that lost data. Body: log ID (16), new ID (16). The log reports the new ID from
 * then on, so that a caller does not mistake it for the complete log.
 */
export interface RepairMarker {
  /** The ID in the segment headers. */
  readonly logId: Uint8Array;
  readonly newId: Uint8Array;
}

export function encodeRepairMarker({ logId, newId }: RepairMarker, hasher: Hasher): Uint8Array {
  return encodeMarker(repairMagic, hasher, (bytes) => {
    bytes.set(logId, 16);
    bytes.set(newId, 32);
  });
}

/** @throws {WalrusError} `OCTOPII_WALRUS_CORRUPT`, `OCTOPII_WALRUS_UNSUPPORTED_VERSION` */
export function decodeRepairMarker(file: string, bytes: Uint8Array, hasher: Hasher): RepairMarker {
  checkMarkerBytes(file, bytes, repairMagic, hasher, "the repair marker", remedy);
  return { logId: bytes.slice(16, 16 + logIdBytes), newId: bytes.slice(32, 32 + logIdBytes) };
}
