import { createHmac, hkdfSync } from "node:crypto";

const resetTokenBytes = 16;
/** A reset must not be distinguishable from a regular packet by its size (RFC 9000 §10.3). */
const minResetBytes = 21;
const maxResetBytes = 43;

/**
 * Creates stateless resets (RFC 9000 §10.3). After a restart, they make peers of the old process
 * reconnect immediately instead of waiting for the idle timeout.
 *
 * Tokens are derived from the private key, so they survive a restart without being stored. They
 * also depend on the bound address. Otherwise another listener with the same key would reveal a
 * connection's token to any sender (§21.11).
 */
export class StatelessResets {
  readonly #privateKey: () => string;
  readonly #address: () => string;
  #derivedFrom: string | null = null;
  #key: Uint8Array = new Uint8Array();

  /**
   * @param privateKey - returns the current key.
   * @param address - returns the socket's address. Not called until a token is needed.
   */
  constructor(privateKey: () => string, address: () => string) {
    this.#privateKey = privateKey;
    this.#address = address;
  }

  /** Returns the 16-byte token for a connection ID. */
  token(connectionId: Uint8Array): Uint8Array {
    const privateKey = this.#privateKey();
    if (privateKey !== this.#derivedFrom) {
      this.#key = new Uint8Array(
        hkdfSync("sha256", privateKey, "", `octopii/1 stateless reset ${this.#address()}`, 32),
      );
      this.#derivedFrom = privateKey;
    }
    return new Uint8Array(createHmac("sha256", this.#key).update(connectionId).digest()).subarray(
      0,
      resetTokenBytes,
    );
  }

  /**
   * Returns the reset for a packet of `received` bytes with an unknown connection ID. Returns null
   * if the reset could not be smaller than that packet, because two endpoints could then exchange
   * resets indefinitely.
   * @param filler - at least 43 random bytes. The result is written into this buffer.
   */
  packet(connectionId: Uint8Array, received: number, filler: Uint8Array): Uint8Array | null {
    if (received <= minResetBytes) return null;
    const out = filler.subarray(0, Math.min(received - 1, maxResetBytes));
    // The top bits 01 make the reset look like a packet with a short header.
    out[0] = 0x40 | ((out[0] ?? 0) & 0x3f);
    out.set(this.token(connectionId), out.length - resetTokenBytes);
    return out;
  }
}

/** The number of random bytes that {@link StatelessResets.packet} needs. */
export const resetFillerBytes: number = maxResetBytes;
