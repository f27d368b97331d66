/** One effect that a deploy would have. */
export interface SchemaFinding {
  /**
   * The effect and its subject, such as `dropped:users.email`. It is the same in every run. The
   * harms `version` and `migration` have no subject, and mean that the code cannot serve at all.
   */
  readonly name: string;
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
