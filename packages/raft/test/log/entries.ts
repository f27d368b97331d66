import type { Entry } from "../../src/index.ts";

/** Creates one entry of `size` bytes for each term, starting at index `first`. */
export const entries = (first: number, terms: readonly number[], size = 0): Entry[] =>
  terms.map((term, at) => ({
    index: first + at,
    term,
    kind: "command",
    data: new Uint8Array(size),
  }));
