import {
  aFunction,
  anything,
  aString,
  between,
  boolean,
  integer,
  isObject,
  maxTimerMs,
  positive,
  type Rule,
  rule,
} from "@octopii/common";
import type { JobDefinition, JobSettings } from "./jobs.ts";

/** The longest delay between two attempts. */
export const maxRetryDelayMs = 3_600_000;
export const yearMs: number = 366 * 24 * 3_600_000;

type OptionalSetting = "rateLimit" | "onDeadLetter" | "alarmOnFailure";

/** The settings of a job type, with their defaults. */
export type JobPolicy = Required<Omit<JobSettings, OptionalSetting>> &
  Pick<JobSettings, OptionalSetting>;

export const defaultPolicy: JobPolicy = {
  maxAttempts: 10,
  retryDelayMs: 1_000,
  timeoutMs: 30_000,
  concurrency: Infinity,
  leaseMs: 5_000,
  retentionMs: 3_600_000,
  deadLetterRetentionMs: Infinity,
  maxRetryAfterMs: 86_400_000,
};

/** The members of a job type's definition. */
export const jobRules: Readonly<Record<keyof JobSettings | "input" | "run", Rule>> = {
  input: anything,
  run: aFunction,
  maxAttempts: integer(1),
  retryDelayMs: positive(maxRetryDelayMs),
  timeoutMs: positive(maxTimerMs),
  concurrency: integer(1),
  rateLimit: rule("{ max, durationMs } with positive integers", (value) => {
    if (!isObject(value)) return false;
    const { max, durationMs, ...rest } = value;
    return [max, durationMs].every(integer(1).accepts) && Object.keys(rest).length === 0;
  }),
  leaseMs: between(1_000, maxTimerMs),
  retentionMs: between(0, yearMs),
  deadLetterRetentionMs: between(0, 100 * yearMs),
  maxRetryAfterMs: between(0, yearMs),
  onDeadLetter: aString,
  alarmOnFailure: boolean,
};

export function getPolicy(job: JobDefinition): JobPolicy {
  const given = typeof job === "function" ? [] : Object.entries(job);
  return { ...defaultPolicy, ...Object.fromEntries(given.filter(([, one]) => one !== undefined)) };
}
