import { createHash } from "node:crypto";
import type { Hasher } from "./hasher.js";

/**
 * OpenSSL's SHA-256 on the calling thread. With CPU acceleration it is faster than any Octopii
 * transport, it needs no dependency, and it matches `sha256sum`. A 256 KiB chunk blocks the event
 * loop for about 0.14 ms.
 */
export const sha256Hasher: Hasher = {
  algorithm: "sha256",
  begin: () => {
    const hash = createHash("sha256");
    return {
      update: async (bytes) => {
        hash.update(bytes);
      },
      digest: async () => new Uint8Array(hash.digest()),
    };
  },
};
