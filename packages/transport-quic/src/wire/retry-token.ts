import { createHmac, timingSafeEqual } from "node:crypto";
import { concatBytes } from "@octopii/common";
import { Reader } from "./bytes.ts";
import { maxConnectionIdBytes } from "./packet.ts";

const tokenVersion = 1;
const expiryBytes = 6;
const macBytes = 32;

/** The values that a token is bound to. */
export interface TokenBinding {
  /** The client's IP address and port, as reported by the socket. */
  readonly host: string;
  readonly port: number;
  /** The connection ID that the Retry packet assigns. */
  readonly retryId: Uint8Array;
}

/**
 * Creates and verifies Retry tokens, so that the server keeps no state for an unvalidated address
 * (RFC 9000 §8.1.2). A token contains its expiry and the original connection ID. Its HMAC-SHA256
 * also covers the client's address and the new connection ID, so it is invalid for any other
 * address, connection or endpoint.
 */
export class RetryTokens {
  readonly #key: Uint8Array;
  readonly #lifetimeMs: number;

  /** @param key - 32 random bytes, unique to this endpoint. */
  constructor(key: Uint8Array, lifetimeMs: number) {
    this.#key = key;
    this.#lifetimeMs = lifetimeMs;
  }

  /** @param nowMs - from the same monotonic clock as in {@link check}. */
  mint(binding: TokenBinding, originalId: Uint8Array, nowMs: number): Uint8Array {
    const expiry = Buffer.alloc(expiryBytes);
    expiry.writeUIntBE(Math.ceil(nowMs + this.#lifetimeMs), 0, expiryBytes);
    const body = Uint8Array.of(tokenVersion, ...expiry, originalId.length, ...originalId);
    return concatBytes([body, this.#mac(body, binding)]);
  }

  /**
   * Returns the original connection ID, or null if the token is forged, expired or for another
   * binding.
   */
  check(token: Uint8Array, binding: TokenBinding, nowMs: number): Uint8Array | null {
    const reader = new Reader(token);
    const version = reader.byte();
    const expiry = reader.unsigned(expiryBytes);
    const length = reader.byte();
    if (version !== tokenVersion || length > maxConnectionIdBytes) return null;
    const originalId = reader.view(length);
    const body = token.subarray(0, reader.offset);
    const mac = reader.view(macBytes);
    if (reader.failed || reader.offset !== token.length) return null;
    if (!timingSafeEqual(mac, this.#mac(body, binding))) return null;
    return nowMs <= expiry ? Uint8Array.from(originalId) : null;
  }

  #mac(body: Uint8Array, binding: TokenBinding): Uint8Array {
    // Every part but the last has a fixed length or a length prefix, so the input is unambiguous.
    return createHmac("sha256", this.#key)
      .update(body)
      .update(Uint8Array.of(binding.retryId.length))
      .update(binding.retryId)
      .update(Uint8Array.of(binding.port >>> 8, binding.port & 0xff))
      .update(binding.host)
      .digest();
  }
}
