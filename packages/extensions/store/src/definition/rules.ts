import { isObject, type Rule, type Rules, rule, text, withMethods } from "@octopii/common";
import type { ExpiryOptions } from "./table.ts";

export const aTtl: Rule = rule(
  "a positive number of milliseconds, or Infinity",
  (value) => typeof value === "number" && value > 0,
);

export const expiryRules: Rules<ExpiryOptions> = { ttlMs: aTtl };

export const aTracing: Rule = withMethods("openTelemetry of @octopii/store/opentelemetry", "trace");

/** A context is sent with a call and stored with a job, so it must be small. */
export const aTraceContext: Rule = text("a trace context", /^[ -~]{1,256}$/);

export const aDefinition: Rule = rule(
  "the result of defineStore()",
  (value) => isObject(value) && Array.isArray(value.onElected) && "name" in value,
);
export const anEngine: Rule = withMethods(
  "an engine",
  "get",
  "range",
  "put",
  "delete",
  "restore",
  "close",
);

export const maxKeyChars = 256;

/** An idempotency key, a deduplication key, or the ID of a group of jobs. */
export const aKey: Rule = rule(
  `a well-formed string of 1 to ${maxKeyChars} characters`,
  (key) => typeof key === "string" && key !== "" && key.length <= maxKeyChars && key.isWellFormed(),
);

/** The name of a table, an index, a handler or a job type. */
export const namePattern: RegExp = /^[a-zA-Z][\w.-]{0,63}$/;
export const aTableName: Rule = text("the name of a table without $", namePattern);

/** Accepts an object whose fields satisfy `rules`. It ignores others, which newer code may send. */
export function objectWith(expected: string, rules: Readonly<Record<string, Rule>>): Rule {
  const fields = Object.entries(rules);
  return rule(
    expected,
    (value) => isObject(value) && fields.every(([name, { accepts }]) => accepts(value[name])),
  );
}

export const textUpTo = (maxChars: number): Rule =>
  rule("a short string", (value) => typeof value === "string" && value.length <= maxChars);
