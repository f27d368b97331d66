// The requests of the data pages. Each is a POST of JSON to `api/NAME`. Stored values are JSON with
// tags such as `$date`, and keys are text, both as in `octopii data`.
import type { Job, JobPage, JobSelection, JobTypeStatus } from "@octopii/store";
import type {
  HandlerStats,
  StoreDescription,
  TableSize,
  TimerPage,
  TimerSelection,
  TimerStatus,
} from "@octopii/store/admin";

/** Selects a page of rows. */
export interface RowQuery {
  readonly table: string;
  readonly index?: string | undefined;
  /** What the user typed: a key, or values for the leading fields of the index. */
  readonly terms: readonly string[];
  /** Compares the last term. The terms before it must be equal. */
  readonly operator: "prefix" | "equal" | "gte" | "lte";
  readonly reverse: boolean;
  readonly cursor?: string | undefined;
}

export interface ShownRow {
  readonly key: string;
  readonly value: unknown;
  readonly expiresAt?: number;
}

export interface ShownPage {
  readonly rows: readonly ShownRow[];
  readonly cursor: string | undefined;
  /** Says which values the terms were searched as. */
  readonly note?: string | undefined;
}

/** A holder of a lock or a leader, or one that waits to become it. */
export interface LockClaim {
  readonly name: string;
  readonly kind: string;
  readonly position: number;
  /** The fencing token, or 0 while it waits. */
  readonly token: number;
  /** The value of a candidate in an election. */
  readonly value: unknown;
  readonly lease?: { readonly id: number; readonly ttlMs: number } | undefined;
}

export interface DataReads {
  describe(input: null): Promise<StoreDescription & { readonly mayEdit: boolean }>;
  rows(input: RowQuery): Promise<ShownPage>;
  measure(input: { table: string; index?: string | undefined }): Promise<TableSize>;
  jobTypes(input: null): Promise<JobTypeStatus[]>;
  jobs(input: JobSelection): Promise<JobPage>;
  job(input: { id: string }): Promise<Job | null>;
  timerCommands(input: null): Promise<TimerStatus[]>;
  timers(input: TimerSelection): Promise<TimerPage>;
  locks(input: {
    cursor?: string | undefined;
  }): Promise<{ claims: LockClaim[]; cursor: string | undefined }>;
  handlers(input: null): Promise<HandlerStats>;
}

export interface DataWrites {
  /**
   * Fails unless the row is still `previous`, or absent without it. No `text` deletes the row. An
   * existing row keeps its expiry.
   */
  edit(input: {
    table: string;
    key: string;
    text?: string | undefined;
    previous?: { value: unknown } | undefined;
  }): Promise<void>;
  /** Retries every dead letter of a type. */
  retryJobs(input: { name: string }): Promise<void>;
  /** The target is the id of a job, or a type to pause or resume. */
  controlJob(input: {
    action: "retry" | "cancel" | "delete" | "pause" | "resume";
    target: string;
  }): Promise<void>;
  /** The target is the key of a timer, or a command to pause or resume. */
  controlTimer(input: {
    action: "retry" | "cancel" | "pause" | "resume";
    target: string;
  }): Promise<void>;
}
