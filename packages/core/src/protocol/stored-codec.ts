import { type CborCodec, cborCodec } from "@octopii/rpc";

type StoredCodecOptions = Omit<NonNullable<Parameters<typeof cborCodec>[0]>, "check">;

/**
 * Creates the codec of a value that reaches a log, a snapshot or a store's engine. Every later
 * release must read its bytes, and all replicas must refuse the same values.
 *
 * It shares its encoder with RPC, whose defaults may be tuned, so it states its own limits.
 * `stored-codec.test.ts` pins the bytes. If a change to RPC's encoder fails that test, keep the old
 * encoding here, or raise the version of each format that uses it.
 */
export function createStoredCodec<T = unknown>(options: StoredCodecOptions = {}): CborCodec<T> {
  return cborCodec<T>({ maxDepth: 64, maxItems: 250_000, ...options });
}
