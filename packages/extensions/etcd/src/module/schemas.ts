import {
  aString,
  aUint8Array,
  boolean,
  formatValue,
  integer,
  oneOf,
  optional,
  type Rule,
  rule,
} from "@octopii/common";
import type { StandardSchema } from "@octopii/store";
import type { TxnRequest } from "./types.js";
import { mayPut } from "./validate-txn.js";

/** Returns what is wrong with a value, or undefined. */
type Check = (value: unknown, path: string) => string | undefined;

/**
 * The deepest nesting of transactions. The store's codec allows values 256 levels deep, and each
 * transaction takes three: the request, its list of operations, and the operation.
 */
const maxTxnDepth = 64;

const toCheck = (expects: Rule | Check): Check =>
  typeof expects === "function"
    ? expects
    : (value, path) =>
        expects.accepts(value)
          ? undefined
          : `${path} must be ${expects.expected}, not ${formatValue(value)}`;

function objectOf(fields: Record<string, Rule | Check>, required: readonly string[]): Check {
  const checks = new Map(Object.entries(fields).map(([name, one]) => [name, toCheck(one)]));
  return (value, path) => {
    if (typeof value !== "object" || value === null) return `${path} must be an object`;
    const given = value as Record<string, unknown>;
    for (const name of required) if (given[name] === undefined) return `${path}.${name} is missing`;
    for (const name of Object.keys(given)) {
      const check = checks.get(name);
      if (check === undefined) return `${path}.${name} is unknown`;
      const problem = given[name] === undefined ? undefined : check(given[name], `${path}.${name}`);
      if (problem !== undefined) return problem;
    }
    return undefined;
  };
}

const listOf =
  (check: Check): Check =>
  (value, path) => {
    if (!Array.isArray(value)) return `${path} must be an array`;
    for (const [index, item] of value.entries()) {
      const problem = check(item, `${path}[${index}]`);
      if (problem !== undefined) return problem;
    }
    return undefined;
  };

const bytes = rule(
  "a string or a Uint8Array",
  (value) => typeof value === "string" || aUint8Array.accepts(value),
);
/**
 * Also accepts integers above 2^53, because a client may send any int64. Rounding them is harmless,
 * since no real revision or count is that large.
 */
const anyInteger = rule("an integer", Number.isInteger);
const leaseId = rule(
  "a bigint of 64 bits",
  (value) => typeof value === "bigint" && BigInt.asIntN(64, value) === value,
);
const keyRange = { key: bytes, rangeEnd: bytes };

const range = objectOf(
  {
    ...keyRange,
    limit: anyInteger,
    revision: anyInteger,
    serializable: boolean,
    keysOnly: boolean,
    countOnly: boolean,
    minModRevision: anyInteger,
    maxModRevision: anyInteger,
    minCreateRevision: anyInteger,
    maxCreateRevision: anyInteger,
    sortOrder: oneOf("NONE", "ASCEND", "DESCEND"),
    sortTarget: oneOf("KEY", "VERSION", "CREATE", "MOD", "VALUE"),
  },
  ["key"],
);
const put = objectOf(
  {
    key: bytes,
    value: bytes,
    lease: leaseId,
    prevKv: boolean,
    ignoreValue: boolean,
    ignoreLease: boolean,
  },
  ["key"],
);
const deleteRange = objectOf({ ...keyRange, prevKv: boolean }, ["key"]);
const compare = objectOf(
  {
    ...keyRange,
    version: anyInteger,
    createRevision: anyInteger,
    modRevision: anyInteger,
    value: bytes,
    lease: leaseId,
    result: oneOf("EQUAL", "GREATER", "LESS", "NOT_EQUAL"),
    target: oneOf("VERSION", "CREATE", "MOD", "VALUE", "LEASE"),
  },
  ["key", "result", "target"],
);

function createTxnCheck(depth: number): Check {
  const requestTxn: Check =
    depth === 0 ? (_, path) => `${path} is nested too deeply` : createTxnCheck(depth - 1);
  const fields = objectOf(
    { requestRange: range, requestPut: put, requestDeleteRange: deleteRange, requestTxn },
    [],
  );
  const operations = listOf(
    (value, path) =>
      fields(value, path) ??
      (Object.values(value as object).filter(Boolean).length > 1
        ? `${path} has several requests`
        : undefined),
  );
  return objectOf({ compare: listOf(compare), success: operations, failure: operations }, []);
}

const position = objectOf({ revision: anyInteger, index: anyInteger }, ["revision", "index"]);
const span = objectOf({ from: aString, to: aString }, ["from"]);

const txn = createTxnCheck(maxTxnDepth);

const checks = {
  txn,
  deleteTxn: (value: unknown, path: string) =>
    txn(value, path) ?? (mayPut(value as TxnRequest) ? `${path} has a put` : undefined),
  rangeStep: objectOf(
    { span, revision: anyInteger, limit: integer(0), withValues: boolean, isFirstCount: boolean },
    ["span", "limit"],
  ),
  events: objectOf({ ...keyRange, from: position, prevKv: boolean, isSynced: boolean }, ["from"]),
  grant: objectOf({ id: leaseId, ttl: anyInteger }, ["id", "ttl"]),
  readLease: objectOf({ id: leaseId, keys: boolean }, ["id"]),
  clientUrl: objectOf({ nodeId: integer(1), url: aString }, ["nodeId", "url"]),
  leaseId,
  optionalLeaseId: optional(leaseId),
  revision: anyInteger,
  nothing: rule("undefined", (value) => value === undefined),
};

/**
 * Returns the Standard Schema that validates a handler's input. Handlers need one because any
 * client of the store can call them directly, bypassing the etcd server's decoder.
 */
export function getSchema(
  name:
    | "txn"
    | "deleteTxn"
    | "rangeStep"
    | "events"
    | "grant"
    | "readLease"
    | "clientUrl"
    | "leaseId"
    | "optionalLeaseId"
    | "revision"
    | "nothing",
): StandardSchema {
  const check = toCheck(checks[name]);
  const validate = (value: unknown) => {
    const message = check(value, "input");
    return message === undefined ? { value } : { issues: [{ message }] };
  };
  return { "~standard": { version: 1, validate } };
}
