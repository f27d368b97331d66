import {
  aNumber,
  arrayOf,
  aString,
  between,
  integer,
  objectOrEmpty,
  oneOf,
  optional,
  type Rule,
  rule,
} from "@octopii/common";
import { decodeValue, encodeValue } from "../../data/encoding/values.ts";
import { createTooLargeError, StoreError } from "../../definition/errors.ts";
import { yearMs } from "../../definition/job-settings.ts";
import type { JobFailure, JobState } from "../../definition/jobs.ts";
import { objectWith, textUpTo } from "../../definition/rules.ts";
import { aCallerRelease, type CallerRelease } from "../../schema/release.ts";
import type { StoredInput } from "./job-input.ts";
import { describeFailure, maxMessageChars, maxStackBytes } from "./shared.ts";

// A worker uses built-in commands and queries, so its calls are batched, retried and deduplicated
// like any other. Results and progress travel as CBOR, so that a bad one fails only its own job.

export const maxResultBytes: number = 64 * 1024;
export const maxProgressBytes = 1_024;
/** The most attempts that one call reports or renews, or claims of one type. */
export const maxJobsPerCall = 256;
/** The most job types that one call claims. */
const maxTypesPerCall = 4_096;

/** Identifies an attempt to the leader. */
export interface Lease {
  readonly id: string;
  readonly token: number;
  readonly progress?: Uint8Array | undefined;
}

/** How an attempt ended. */
export interface Ending {
  /**
   * `released`: the worker returned the job unfinished. `postponed`: the handler lacked space or an
   * index. Neither counts as an attempt. `invalid`: the worker's schema rejected the input.
   */
  readonly outcome: "completed" | "failed" | "unrecoverable" | "invalid" | "released" | "postponed";
  readonly result?: Uint8Array | undefined;
  readonly error?: JobFailure | undefined;
  /** The leader adds it to `error` if the job becomes a dead letter. */
  readonly stack?: string | undefined;
  readonly retryAfterMs?: number | undefined;
}

export type Report = Lease & Ending;

/** Ends attempts, and claims jobs for the worker's free slots. */
export interface SyncRequest {
  readonly release: CallerRelease;
  /** A random number that identifies the worker, so that it can end its poll. */
  readonly worker?: number;
  readonly reports: readonly Report[];
  readonly claims: readonly (readonly [name: string, count: number])[];
}

/** The jobs of one type that a worker has claimed. */
export interface Claim {
  readonly name: string;
  readonly token: number;
  readonly leaseMs: number;
  readonly timeoutMs: number;
  /** A large input is null, and the worker reads it with a query. */
  readonly jobs: [id: string, attempt: number, input: StoredInput | null, traceContext?: string][];
  /** Whether another claim would return a job. */
  readonly hasMore: boolean;
}

export interface SyncResponse {
  /**
   * For each report, the job's new state, or null if the lease was lost. It is shorter than
   * `reports` if the call reached its size limit.
   */
  readonly states: (JobState | null)[];
  /**
   * For each requested type. False if no job is waiting. Null or missing if the worker's release
   * may not claim it now.
   */
  readonly claims: (Claim | false | null)[];
}

/** The response to the renewal of one lease. */
export type Renewal = "renewed" | "cancelled" | "lost";

/** Ends an attempt together with a command. */
export interface Completion extends Lease {
  readonly command: string;
  readonly input: unknown;
}

export const aRetryDelay: Rule = between(0, yearMs);

/** Accepts only valid CBOR, because `jobs.list` would fail on a job with an undecodable value. */
const encodedUpTo = (maxBytes: number): Rule =>
  rule("an encoded value", (value) => {
    if (!(value instanceof Uint8Array) || value.length > maxBytes) return false;
    try {
      decodeValue(value);
      return true;
    } catch {
      return false;
    }
  });

/** A failure is stored outside the quota, so it must be small. */
const aFailure = rule("a failure", (value) => {
  const { message, code = "", ...rest } = objectOrEmpty(value);
  return [message, code].every(textUpTo(maxMessageChars).accepts) && Object.keys(rest).length === 0;
});

/** Returns a rule for an array of limited length, which bounds the leader's work for one call. */
export const listOf = (item: Rule, maxLength: number = maxJobsPerCall): Rule => {
  const list = arrayOf(item);
  const accepts = (value: unknown) =>
    Array.isArray(value) && value.length <= maxLength && list.accepts(value);
  return rule(`an array of at most ${maxLength} valid items`, accepts);
};

const leaseRules = {
  id: aString,
  token: aNumber,
  progress: optional(encodedUpTo(maxProgressBytes)),
};
export const aLease: Rule = objectWith("a lease", leaseRules);

const aStack = rule(
  "a stack",
  (stack) => typeof stack === "string" && Buffer.byteLength(stack) <= maxStackBytes,
);
const aReport = objectWith("a report", {
  ...leaseRules,
  outcome: oneOf("completed", "failed", "unrecoverable", "invalid", "released", "postponed"),
  result: optional(encodedUpTo(maxResultBytes)),
  error: optional(aFailure),
  stack: optional(aStack),
  retryAfterMs: optional(aRetryDelay),
});

const aCount = integer(1, maxJobsPerCall);
const aClaim = rule(
  "a claim",
  (claim) => Array.isArray(claim) && aString.accepts(claim[0]) && aCount.accepts(claim[1]),
);

export const aSyncRequest: Rule = objectWith("a worker's request", {
  release: aCallerRelease,
  reports: listOf(aReport),
  claims: listOf(aClaim, maxTypesPerCall),
});

/**
 * Encodes a handler's result. If it cannot be stored, the job still completes, with an error in
 * place of the result, because a retry would repeat finished work.
 */
export function toCompleted(value: unknown, maxBytes: number = maxResultBytes): Ending {
  if (value === undefined) return { outcome: "completed" };
  try {
    const result = encodeValue(value, "The result");
    if (result.length > maxBytes) throw createResultError(result.length);
    return { outcome: "completed", result };
  } catch (error) {
    return { outcome: "completed", error: describeFailure(error) };
  }
}

export const createResultError = (bytes: number): StoreError =>
  createTooLargeError(
    `The result has ${bytes} bytes, but the limit is ${maxResultBytes} or a quarter of maxEntryBytes. Store it in a table.`,
  );

export const createLeaseLostError = (id: string, isCancelled: boolean): StoreError =>
  new StoreError(
    "OCTOPII_STORE_LEASE_LOST",
    isCancelled
      ? `Job ${id} was cancelled. Stop working on it.`
      : `This attempt of job ${id} has ended, was cancelled or lost its lease. Await every command before the handler returns or calls complete. If the handler blocks the event loop, raise the job's leaseMs.`,
  );
