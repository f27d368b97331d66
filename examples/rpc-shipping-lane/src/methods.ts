import { cborCodec, defineMethod, textCodec, voidCodec } from "@octopii/rpc";

/** Lists the artifacts in the store. */
export const list = defineMethod("artifacts.list", {
  request: voidCodec,
  response: cborCodec<{ name: string; bytes: number }[]>(),
});

/**
 * Sends an artifact to the caller over the shipping lane, and returns its SHA-256 once it has
 * arrived.
 */
export const deliver = defineMethod("artifacts.deliver", {
  request: textCodec,
  response: textCodec,
});
