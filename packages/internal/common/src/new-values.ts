import { shareAcrossCopies } from "./share-across-copies.ts";

/**
 * Counts the Temporal values and `Float16Array`s that this thread has encoded or decoded as CBOR.
 * Releases before cluster version 3 cannot read them, so a caller or a leader compares the count
 * before and after its synchronous work. A search of the resulting bytes would cost each write, and
 * would miss CBOR inside a byte string, such as the input of a job.
 */
export const newValues: { count: number } = /* @__PURE__ */ shareAcrossCopies(
  "newValues.v1",
  () => ({ count: 0 }),
);

/** The cluster version from which every member can read the {@link newValues}. */
export const newValuesVersion = 3;
