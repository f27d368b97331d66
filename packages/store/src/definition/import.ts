import type { Key } from "./table.js";

/** One row of an import. */
export interface ImportRow {
  readonly table: string;
  readonly key: Key;
  readonly value: unknown;
  /** A store time, or Infinity. A past time skips the row. Default: as in `Table.set`. */
  readonly expiresAt?: number | undefined;
}

/** Up to 1,000 rows, and the rules for importing them. */
export interface ImportBatch {
  readonly rows: readonly ImportRow[];
  /** What to do if the stored row has another value, or an expiry other than `expiresAt`. */
  readonly ifExists: "fail" | "skip" | "replace";
  /**
   * How the schema of a table applies to a value:
   *
   * - `strict`: it must accept the value and return it unchanged.
   * - `coerce`: it must accept the value, and its output is stored.
   * - `lenient`: it must accept the fields that it knows. The value is stored as it is.
   * - `none`: the value is stored as it is, even in a table that the code does not define.
   */
  readonly validation: "strict" | "coerce" | "lenient" | "none";
  /**
   * The state of the store that exported the rows. This store must have the same `version`. If its
   * revision is lower, it skips ahead as after a restore, so that it repeats no ID or offset.
   */
  readonly source?: { readonly version: number; readonly revision: number } | undefined;
}

/**
 * What an import does with a row. It skips one that is `unchanged`, one that has `expired`, and one
 * that is `existing` with another value if `ifExists` is `skip`.
 */
export type ImportOutcome = "added" | "replaced" | "unchanged" | "existing" | "expired";

/** The result of importing one batch. */
export interface ImportResult {
  readonly revision: number;
  /** The number of rows with each outcome. */
  readonly counts: Readonly<Record<ImportOutcome, number>>;
}

/**
 * Why an import rejects a row:
 *
 * - `ROW_EXISTS`: the stored row differs, and `ifExists` is `fail`.
 * - `VALUE_REJECTED`: the schema does not accept the value.
 * - `VALUE_CHANGED`: the schema would change the value, and `validation` is `strict`.
 * - `KEY_TYPE`: the key has a number where the table has digit strings, or the reverse.
 */
export type ImportRejectionCode = "ROW_EXISTS" | "VALUE_REJECTED" | "VALUE_CHANGED" | "KEY_TYPE";
