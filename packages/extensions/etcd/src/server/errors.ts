import { getErrorMessage, objectOrEmpty } from "@octopii/common";
import { isRejection } from "@octopii/store";
import type { EtcdRejectionCode } from "../module/types.js";
import { Code, GrpcError } from "./service.js";

type ErrorName =
  | Exclude<EtcdRejectionCode, "REQUEST_TOO_LARGE">
  | ("INVALID_SORT" | "TOO_LARGE" | "NO_SPACE" | "BUSY" | "PERMISSION_DENIED")
  | ("UNAVAILABLE" | "TIMEOUT" | "CLOSED" | "HALTED");

/**
 * etcd's gRPC statuses. Clients compare these texts, so they must not change. Each key is a
 * rejection code of the module, or an error code of the store without `OCTOPII_`.
 */
const statuses: Readonly<Record<ErrorName, { code: number; text: string }>> = {
  EMPTY_KEY: { code: Code.invalidArgument, text: "key is not provided" },
  KEY_NOT_FOUND: { code: Code.invalidArgument, text: "key not found" },
  VALUE_PROVIDED: { code: Code.invalidArgument, text: "value is provided" },
  LEASE_PROVIDED: { code: Code.invalidArgument, text: "lease is provided" },
  TOO_MANY_OPS: { code: Code.invalidArgument, text: "too many operations in txn request" },
  DUPLICATE_KEY: { code: Code.invalidArgument, text: "duplicate key given in txn request" },
  INVALID_SORT: { code: Code.invalidArgument, text: "invalid sort option" },
  COMPACTED: { code: Code.outOfRange, text: "mvcc: required revision has been compacted" },
  FUTURE_REVISION: { code: Code.outOfRange, text: "mvcc: required revision is a future revision" },
  LEASE_NOT_FOUND: { code: Code.notFound, text: "requested lease not found" },
  LEASE_EXISTS: { code: Code.failedPrecondition, text: "lease already exists" },
  LEASE_TTL_TOO_LARGE: { code: Code.outOfRange, text: "too large lease TTL" },
  TOO_LARGE: { code: Code.invalidArgument, text: "request is too large" },
  NO_SPACE: { code: Code.resourceExhausted, text: "mvcc: database space exceeded" },
  BUSY: { code: Code.resourceExhausted, text: "too many requests" },
  PERMISSION_DENIED: { code: Code.permissionDenied, text: "permission denied" },
  UNAVAILABLE: { code: Code.unavailable, text: "no leader" },
  TIMEOUT: { code: Code.unavailable, text: "request timed out" },
  CLOSED: { code: Code.unavailable, text: "server stopped" },
  HALTED: { code: Code.unavailable, text: "unhealthy cluster" },
};

const aliases: Readonly<Record<string, string>> = {
  REQUEST_TOO_LARGE: "TOO_LARGE",
  NOT_MEMBER: "CLOSED",
};

export function createEtcdError(name: ErrorName): GrpcError {
  const { code, text } = statuses[name];
  return new GrpcError(code, `etcdserver: ${text}`);
}

/** Converts an error that a method threw to the gRPC status that etcd's clients expect. */
export function toGrpcError(error: unknown): GrpcError {
  if (error instanceof GrpcError) return error;
  const name = getErrorName(error);
  if (Object.hasOwn(statuses, name)) return createEtcdError(name as ErrorName);
  const code = name === "INVALID_INPUT" ? Code.invalidArgument : Code.unknown;
  return new GrpcError(code, getErrorMessage(error));
}

/** Whether etcd's fixed text for an error omits a cause and a remedy that an operator needs. */
export const losesRemedy = (error: unknown): boolean =>
  ["TOO_LARGE", "PERMISSION_DENIED"].includes(getErrorName(error));

function getErrorName(error: unknown): string {
  const { code = "", outcome } = objectOrEmpty(error);
  // A timeout is the only error after which etcd's clients assume that a write may have committed.
  if (outcome === "unknown") return "TIMEOUT";
  const stripped = isRejection(error) ? error.code : String(code).replace("OCTOPII_", "");
  return aliases[stripped] ?? stripped;
}

const remedies = [
  { pattern: /auth/i, text: 'Certificates have roles instead. Use "octopii certs issue --role".' },
  { pattern: /snapshot/i, text: 'Use "octopii backup".' },
  { pattern: /member/i, text: 'Use "octopii members".' },
  { pattern: /MoveLeader|transfer-leadership/, text: 'Use "octopii transfer".' },
  { pattern: /defragment/i, text: "Compaction frees the space." },
  { pattern: /alarm/i, text: 'An alarm ends with its cause, which "octopii status" shows.' },
];

/** @param what - The path of a method, or a description. */
export function createUnimplementedError(what: string): GrpcError {
  const remedy = remedies.find(({ pattern }) => pattern.test(what))?.text ?? "";
  const message = `Octopii does not implement ${what.slice(0, 100)}. ${remedy}`;
  return new GrpcError(Code.unimplemented, message.trim());
}

/**
 * Limits the number and depth of the messages in one request, so that decoding it cannot block the
 * event loop or overflow the stack. A transaction of 128 operations needs far fewer.
 */
export class DecodeBudget {
  #messages = 20_000;
  #fields = 100_000;

  /** Counts a field of protobuf, in which unknown and repeated fields may fill a request. */
  spendField(): void {
    if (--this.#fields < 0) throw createEtcdError("TOO_MANY_OPS");
  }

  /** @throws {GrpcError} if the request has too many messages, or nests them too deeply. */
  spend(depth: number): void {
    if (--this.#messages < 0 || depth > 260) throw createEtcdError("TOO_MANY_OPS");
  }
}
