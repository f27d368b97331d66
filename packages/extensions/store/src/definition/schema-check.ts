/** What a {@link SchemaFinding} is about. `work` means jobs and timers. */
export type SchemaFindingKind =
  | "version"
  | "migration"
  | "index"
  | "rows"
  | "expiry"
  | "work"
  | "rollback";

/** One effect that a deploy would have. */
export interface SchemaFinding {
  readonly kind: SchemaFindingKind;
  readonly isHarmful: boolean;
  /** May quote stored data, so escape it before printing it on a terminal. */
  readonly message: string;
  /** How many rows, jobs or timers are affected, if the finding counts them. */
  readonly count?: number;
  /** Describes up to three of them. */
  readonly examples?: readonly string[];
}

/** The rows of a table that have not expired, and how many of them have an expiry. */
export interface RowCounts {
  readonly rows: number;
  readonly expiring: number;
}

/** The result of `checkSchema`. */
export interface SchemaCheck {
  /** Whether no finding is harmful. */
  readonly isSafe: boolean;
  /** Whether the code that runs now can use the data after the deploy. */
  readonly canRollBack: boolean;
  /** The migration's duration on the copy, without replication. Null if none ran to its end. */
  readonly migration: { readonly steps: number; readonly durationMs: number } | null;
  /** Empty if the definition cannot use the data, or its migration fails. */
  readonly tables: readonly {
    readonly name: string;
    readonly before: RowCounts;
    readonly after: RowCounts;
  }[];
  readonly findings: readonly SchemaFinding[];
}
