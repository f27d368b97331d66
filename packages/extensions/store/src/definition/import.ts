import type { Key } from "./table.ts";

/** One row of an import. */
export interface ImportRow {
  readonly table: string;
  readonly key: Key;
  readonly value: unknown;
  /** A store time, or Infinity. A past time skips the row. Default: as in `Table.set`. */
  readonly expiresAt?: number | undefined;
  /** Whether `update` renews `expiresAt`, as in `Row`. Default: false. */
  readonly hasDefaultTtl?: boolean | undefined;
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
   * - `lenient`: it must accept the value, which is stored as it is, with any unknown fields.
   * - `none`: the value is stored as it is, even in a table that the code does not define.
   */
  readonly validation: "strict" | "coerce" | "lenient" | "none";
  /** Whether a row may refer to an upload that this cluster does not have. Default: false. */
  readonly allowMissingFiles?: boolean | undefined;
  /**
   * The state of the store that exported the rows. This store must have the same `version`. If it
   * has a lower revision or another `clusterId`, it skips ahead once, as after a restore, so that
   * it repeats no ID or offset.
   */
  readonly source?:
    | {
        readonly version: number;
        readonly revision: number;
        readonly clusterId?: number | undefined;
      }
    | undefined;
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
 * - `ROW_EXISTS`: An imported row differs from the stored one, and `ifExists` is `fail`. Remedy:
 *   Choose another `ifExists`.
 * - `VALUE_REJECTED`: The schema does not accept an imported value. Remedy: Correct the value.
 * - `VALUE_CHANGED`: The schema would change an imported value, and `validation` is `strict`.
 *   Remedy: Correct the value, or choose another `validation`.
 * - `KEY_TYPE`: An imported key is new, and its type differs from that of the table's keys. Remedy:
 *   Convert the key.
 * - `FILE_MISSING`: An imported or edited row refers to an upload that the cluster does not have.
 *   Remedy: Restore a backup, which has the files, or set `allowMissingFiles`.
 */
export type ImportRejectionCode =
  "ROW_EXISTS" | "VALUE_REJECTED" | "VALUE_CHANGED" | "KEY_TYPE" | "FILE_MISSING";

/** The result of validating one row, independently of the other rows of its batch. */
export interface ImportCheck {
  /** Undefined if there is an `error`. */
  readonly outcome?: ImportOutcome;
  /** Why the row would fail. Undefined if it is valid. */
  readonly error?: string;
  /** Classifies the `error`, if another rule or type for the import would avoid it. */
  readonly code?: ImportRejectionCode;
  /** The entries that the row would have in unique indexes, to detect conflicts between rows. */
  readonly uniqueEntries: readonly {
    readonly index: string;
    /** Identifies the entry. Two different rows with the same `id` violate the index. */
    readonly id: string;
    /** The key of another row that has the entry now. */
    readonly owner?: Key;
  }[];
}
