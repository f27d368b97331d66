import { createHash } from "node:crypto";
import { toHex } from "@octopii/common";
import type { PeerIdentity } from "@octopii/interfaces";
import { listingIdBytes } from "./frame-format.js";
import type { Entry, Offer } from "./frames.js";

const hashJson = (value: unknown): string =>
  createHash("sha256").update(JSON.stringify(value)).digest("hex");

/**
 * A digest of the names, types and content of a tree. It is a sum, so entries may be added in any
 * order and in constant memory. A peer that constructs a collision gains nothing, because only that
 * peer writes to its staging directory.
 */
export class TreeDigest {
  #sum = 0n;

  add({ path, checksum, target }: Pick<Entry, "path" | "checksum" | "target">): void {
    // HFS+ normalizes names, and Windows changes the separators in the target of a link.
    const fields = [path.normalize(), checksum ?? null, target?.replaceAll("\\", "/") ?? null];
    this.#sum = BigInt.asUintN(256, this.#sum + BigInt(`0x${hashJson(fields)}`));
  }

  toHex(): string {
    return this.#sum.toString(16).padStart(64, "0");
  }
}

/** The authenticated identity is part of the ID, so a peer cannot choose the ID of another. */
export function computeDirectoryId(peer: PeerIdentity, offer: Offer): string | null {
  if (offer.entries === undefined) return null;
  const listingId = toHex(offer.id.subarray(0, listingIdBytes));
  return hashJson([peer.cluster, peer.name, peer.nodeId, offer.name, listingId]).slice(0, 32);
}
