import { addLengthPrefix, type ChunkReader, concatBytes, readU32 } from "@octopii/common";
import type { PeerIdentity } from "@octopii/interfaces";
import { parseSerialNumber } from "../protocol/serial-number.ts";

/**
 * The serial numbers of the revoked certificates. This is replicated state, so a revocation
 * survives restarts and log compaction, and is known to members that join later. It only grows, so
 * installing a snapshot never readmits a certificate.
 *
 * A fingerprint would not work, because the holder can alter an ECDSA signature. A CRL file would
 * have to reach every node, and the QUIC engine cannot check one.
 */
export class RevokedCertificates {
  /** Called when certificates may have been revoked. */
  onChange: (() => void) | null = null;
  /** Revocations that this node proposed as the leader, which may still be committed. */
  readonly proposed: Set<string> = new Set();
  readonly #applied = new Set<string>();
  /** The serial numbers that this node refuses: the applied ones, and those passed to `expect`. */
  readonly #rejected = new Set<string>();

  has(serialNumber: string): boolean {
    return this.#applied.has(serialNumber);
  }

  list(): string[] {
    return [...this.#applied].sort();
  }

  /**
   * Whether this node must not serve `peer`. A peer without a valid serial number could hold any of
   * the revoked certificates (invariant: deny by default).
   */
  rejects({ serialNumber }: PeerIdentity): boolean {
    if (this.#rejected.size === 0) return false;
    const parsed = parseSerialNumber(serialNumber);
    return parsed === null || this.#rejected.has(parsed);
  }

  /**
   * Enforces a revocation that was found in the log at startup. The node accepts connections before
   * it has replayed its log, and would serve the revoked certificate until then. The entry counts
   * even if it is beyond the stored commit index, because that index may be out of date.
   */
  expect(serialNumber: string): void {
    this.#rejected.add(serialNumber);
  }

  apply(serialNumbers: readonly string[]): void {
    for (const serialNumber of serialNumbers) {
      this.#applied.add(serialNumber);
      this.#rejected.add(serialNumber);
      this.proposed.delete(serialNumber);
    }
    this.onChange?.();
  }

  /** Encodes `length u32` (little-endian), then the serial numbers, separated by spaces. */
  encode(): Uint8Array {
    const text = new TextEncoder().encode(this.list().join(" "));
    return concatBytes(addLengthPrefix([text]));
  }

  /** Adds the output of {@link encode}. */
  async restore(reader: ChunkReader): Promise<void> {
    const length = readU32(await reader.expect(4), 0);
    if (length > 0) this.apply(new TextDecoder().decode(await reader.expect(length)).split(" "));
  }
}
