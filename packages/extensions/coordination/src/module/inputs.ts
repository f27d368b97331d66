import {
  anObject,
  aString,
  aUint8Array,
  boolean,
  formatValue,
  integer,
  isObject,
  maxTimerMs,
  objectOrEmpty,
  oneOf,
  optional,
  type Rule,
  rule,
} from "@octopii/common";
import type { StandardSchema } from "@octopii/store";

/** Returns an error message if `value` is invalid. `path` names the value in that message. */
type Check = (value: unknown, path: string) => string | undefined;

/** Leaves room for the table name and a lease id within the store's limit on a key. */
const maxKeyBytes = 960;
/** The same as etcd's default `--max-txn-ops`. */
const maxOperations = 128;

const textOfBytes = (maxBytes: number): Rule =>
  rule(
    `a string of 1 to ${maxBytes} bytes`,
    (value) => typeof value === "string" && value !== "" && Buffer.byteLength(value) <= maxBytes,
  );

export const aKey: Rule = textOfBytes(maxKeyBytes);
export const aName: Rule = textOfBytes(256);
export const aTtl: Rule = integer(100, maxTimerMs);
/** Limited because the semaphore's row in `lockHolders` has a bitmap with one bit per permit. */
export const aSemaphoreSize: Rule = integer(1, 10_000);
export const aLeaseId: Rule = integer(1);
const aValue: Rule = rule(
  "a string or a Uint8Array",
  (value) => typeof value === "string" || aUint8Array.accepts(value),
);
/**
 * The value that a candidate publishes in an election. It is kept small because the transaction
 * that ends one leader's lease copies the next leader's value, and must never exceed a size limit.
 */
export const aClaimValue: Rule = rule(
  "a string or a Uint8Array of at most 4096 bytes",
  (value) => aValue.accepts(value) && Buffer.byteLength(value as string) <= 4096,
);
const aRevision = optional(integer(0));

/** Wraps a check as a Standard Schema, which the store uses to validate a handler's input. */
export function toSchema<Input>(expects: Rule | Check): StandardSchema<Input, Input> {
  const check = toCheck(expects);
  const validate = (value: unknown) => {
    const message = check(value, "input");
    return message === undefined ? { value: value as Input } : { issues: [{ message }] };
  };
  const standard = { version: 1, vendor: "octopii", validate } as const;
  return { "~standard": standard };
}

function toCheck(expects: Rule | Check): Check {
  if (typeof expects === "function") return expects;
  return (value, path) =>
    expects.accepts(value)
      ? undefined
      : `${path} must be ${expects.expected}, not ${formatValue(value)}`;
}

export function objectOf(fields: Readonly<Record<string, Rule | Check>>): Check {
  const checks = Object.entries(fields).map(([name, field]) => ({ name, check: toCheck(field) }));
  return (value, path) => {
    if (!anObject.accepts(value)) return toCheck(anObject)(value, path);
    const given = value as Record<string, unknown>;
    for (const name of Object.keys(given))
      if (!Object.hasOwn(fields, name))
        return `${path}.${name} is unknown; the known keys are ${Object.keys(fields).join(", ")}`;
    for (const { name, check } of checks) {
      const problem = check(given[name], name);
      if (problem !== undefined) return `${path}.${problem}`;
    }
    return undefined;
  };
}

function optionalListOf(check: Check): Check {
  return (value, path) => {
    if (value === undefined) return undefined;
    if (!Array.isArray(value) || value.length > maxOperations)
      return `${path} must be an array of at most ${maxOperations} items`;
    return value.map((item, index) => check(item, `${path}[${index}]`)).find(Boolean);
  };
}

const comparedFields = {
  value: optional(aValue),
  version: aRevision,
  createRevision: aRevision,
  modRevision: aRevision,
  lease: aRevision,
};
const checkComparisonFields = objectOf({
  key: aKey,
  operator: optional(oneOf("=", "!=", "<", ">")),
  ...comparedFields,
});

/**
 * Requires at least one field to compare. Otherwise `{ key, version: entry?.version }` would
 * compare nothing when `entry` is undefined, and always be true.
 */
const checkComparison: Check = (value, path) => {
  const names = Object.keys(comparedFields);
  const isEmpty = names.every((name) => objectOrEmpty(value)[name] === undefined);
  const problem = checkComparisonFields(value, path);
  return problem ?? (isEmpty ? `${path} must have one of ${names.join(", ")}` : undefined);
};

const operations = Object.entries({
  get: objectOf({ get: aKey }),
  put: objectOf({ put: aKey, value: aValue, lease: aRevision }),
  delete: objectOf({ delete: aKey }),
});

const checkOperation: Check = (value, path) => {
  const check = operations.find(([name]) => isObject(value) && name in value)?.[1];
  return check === undefined ? `${path} must have one of get, put, delete` : check(value, path);
};

export const checkTransaction: Check = objectOf({
  compare: optionalListOf(checkComparison),
  success: optionalListOf(checkOperation),
  failure: optionalListOf(checkOperation),
});

export const checkPut: Check = objectOf({ key: aKey, value: aValue, lease: aRevision });

export const checkPark: Check = objectOf({ lease: aLeaseId, session: aLeaseId });

const aClaimMode = rule(
  `"read", "write" or ${aSemaphoreSize.expected}`,
  (mode) => mode === "read" || mode === "write" || aSemaphoreSize.accepts(mode),
);
const claimFields = {
  name: aKey,
  lease: aLeaseId,
  mode: optional(aClaimMode),
  wait: optional(boolean),
};
const checkLockClaim = objectOf({ ...claimFields, value: aClaimValue });
const checkModeClaim = objectOf({ ...claimFields, value: oneOf("") });

/**
 * Requires an empty value in the claims of semaphores and read-write locks, which have a `mode`.
 * One transaction can grant many of them, and their values could make it too large.
 */
export const checkClaim: Check = (value, path) =>
  (objectOrEmpty(value).mode === undefined ? checkLockClaim : checkModeClaim)(value, path);

export const aClaimKey: Rule = rule(
  "a lock name and a position",
  (key) => Array.isArray(key) && aKey.accepts(key[0]) && Number.isSafeInteger(key[1]),
);

const aBound = optional(aString);
export const checkRange: Check = objectOf({
  prefix: aBound,
  gt: aBound,
  gte: aBound,
  lt: aBound,
  lte: aBound,
  cursor: aBound,
  reverse: optional(boolean),
  limit: optional(integer(1, 1_000)),
});

/** Requires a prefix or a bound, so that `{ prefix: undefined }` cannot delete every key. */
export const checkBoundedRange: Check = (value, path) => {
  const { prefix, gt, gte, lt, lte } = objectOrEmpty(value);
  if ((prefix ?? gt ?? gte ?? lt ?? lte) !== undefined) return checkRange(value, path);
  return `${path} must have a prefix or a bound; the prefix "" selects all keys`;
};
