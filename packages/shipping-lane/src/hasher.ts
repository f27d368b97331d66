/**
 * Computes the digest of a transfer's content, possibly on another thread. It receives the content
 * one chunk at a time, so memory use is constant. The digest covers only the content, so it matches
 * that of tools such as `sha256sum`.
 */
export interface Hasher {
  /** The algorithm named in the offer. A receiver that does not support it rejects the transfer. */
  readonly algorithm: "sha256";
  /** Starts a new digest. */
  begin(): RunningHash;
}

/** A digest in progress. Each call is made only after the previous one has settled. */
export interface RunningHash {
  /**
   * Adds bytes to the digest. They are borrowed until the promise settles: the caller must not
   * modify them, and the hasher must not modify, detach or retain them. A rejection means that the
   * hasher is unavailable, not that the input is invalid.
   */
  update(bytes: Uint8Array): Promise<void>;
  /** Finishes the digest and returns its 32 bytes, which the caller owns. Must be the last call. */
  digest(): Promise<Uint8Array>;
}

/** Computes the digest of a single buffer. */
export async function computeDigest(hasher: Hasher, bytes: Uint8Array): Promise<Uint8Array> {
  const hash = hasher.begin();
  await hash.update(bytes);
  return hash.digest();
}
