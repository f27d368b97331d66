import { getErrorMessage, objectOrEmpty } from "@octopii/common";
import { defaultMessageKey } from "@octopii/machine-common";
import { printToStderr } from "@octopii/system";
import { toJsonValue } from "./to-json-value.ts";

/** Marks a `Rejection`. Importing `isRejection` would load all of core. */
const rejectionKey = Symbol.for("octopii.rejection");
/** The rejections that a store creates itself. Their messages are for the programmer. */
const storeRejectionCodes: readonly unknown[] = ["KEY_EXISTS", "UNIQUE_VIOLATION"];

const errorStatuses: ReadonlyMap<unknown, number> = new Map([
  ["OCTOPII_INVALID_ARGUMENT", 400],
  ["OCTOPII_INVALID_INPUT", 400],
  ["OCTOPII_STORE_INVALID_VALUE", 400],
  ["OCTOPII_STORE_IDEMPOTENCY_KEY_REUSED", 400],
  ["OCTOPII_CORE_FILE_NOT_FOUND", 404],
  ["OCTOPII_CORE_FILE_EXISTS", 409],
  ["OCTOPII_TOO_LARGE", 413],
  ["OCTOPII_CLOSED", 503],
  ["OCTOPII_TIMEOUT", 503],
  ["OCTOPII_BUSY", 503],
  ["OCTOPII_UNAVAILABLE", 503],
  ["OCTOPII_NOT_MEMBER", 503],
  ["OCTOPII_HALTED", 503],
  ["OCTOPII_TOO_MANY_CLIENTS", 503],
  ["OCTOPII_CORE_SESSION_EXPIRED", 503],
  ["OCTOPII_STORE_MIGRATION_FAILED", 503],
  ["OCTOPII_STORE_INDEX_NOT_READY", 503],
  ["OCTOPII_SCHEMA_MISMATCH", 503],
  ["OCTOPII_NO_SPACE", 507],
]);

/**
 * Converts the error of a request that called a store or a state machine to a JSON response:
 *
 * - A rejection has `{ code, data }`, the `message` that the application gave it, and the status
 *   409. `data.retryAfterMs` sets `Retry-After`. The data of `UNIQUE_VIOLATION` has only the
 *   `table` and the `index`. A bigint becomes a string, and a set, a map or a typed array an array.
 * - Invalid input or JSON has 400 or 413, with a `message`.
 * - A file that does not exist has 404, and one that must not be replaced has 409. If a command
 *   stored references without a file, `refs` lists them.
 * - A call that may succeed later or on another node has 503, or 507 if the store is full. Unless
 *   its `outcome` is `failed`, a command may have been applied, so repeat it with the same
 *   idempotency key.
 * - An HTTP exception of Hono or NestJS has its own response. A client error of Fastify or of
 *   `http-errors`, which Express uses, keeps its status and `message`.
 * - Any other error has 500, and is printed to stderr. So is one with an invalid status or body.
 * - If a node has logged the cause, the body has the `errorId` of that line.
 *
 * Two codes occur only in these responses:
 * - `INVALID_JSON`: The route threw a `SyntaxError`. Remedy: Send valid JSON.
 * - `INTERNAL_ERROR`: The route failed unexpectedly. Remedy: Fix the error on the server's stderr.
 *
 * @param rejectionStatuses - Other statuses than 409, by the code of a rejection.
 */
export function toErrorResponse(
  error: unknown,
  rejectionStatuses: Readonly<Record<string, number>> = {},
): Response {
  const { stack, message, outcome } = objectOrEmpty(error);
  // Nothing catches the failure of an async error filter in NestJS, so it would end the process.
  try {
    const response = findResponse(error, rejectionStatuses);
    if (response !== undefined) return response;
    printToStderr(`Request failed: ${stack ?? getErrorMessage(error)}`);
  } catch (failure) {
    printToStderr(`Request failed: ${stack ?? message}\nIts response is invalid: ${failure}`);
  }
  return Response.json({ code: "INTERNAL_ERROR", outcome, ...pickErrorId(error) }, { status: 500 });
}

/** Another library's error may have details too, which are not for our caller. */
function pickErrorId(error: unknown): { errorId?: unknown } {
  const { code, details } = objectOrEmpty(error);
  const isOwn = typeof code === "string" && code.startsWith("OCTOPII_");
  return isOwn ? { errorId: objectOrEmpty(details).errorId } : {};
}

function findResponse(
  error: unknown,
  rejectionStatuses: Readonly<Record<string, number>>,
): Response | undefined {
  const { name, code, data, outcome, message } = objectOrEmpty(error);
  const own = findOwnResponse(error);
  if (own !== undefined) return own;
  if (rejectionKey in objectOrEmpty(error)) {
    const key = String(code);
    const status = (Object.hasOwn(rejectionStatuses, key) && rejectionStatuses[key]) || 409;
    const fields = objectOrEmpty(data);
    const seconds = Math.ceil((fields.retryAfterMs as number) / 1_000);
    const headers = Number.isFinite(seconds) ? { "retry-after": String(seconds) } : {};
    // The store adds the key of the other row, which may belong to another user.
    const hasKey = name === "StoreRejection" && code === "UNIQUE_VIOLATION";
    const shown = hasKey ? { table: fields.table, index: fields.index } : data;
    const isOfStore = name === "StoreRejection" && storeRejectionCodes.includes(code);
    const hasMessage = !isOfStore && !(defaultMessageKey in objectOrEmpty(error));
    const body = JSON.stringify({ code, ...(hasMessage && { message }), data: shown }, toJsonValue);
    return new Response(body, {
      status,
      headers: { "content-type": "application/json", ...headers },
    });
  }
  // The message quotes the parsed text, which need not be the request's.
  if (name === "SyntaxError")
    return Response.json({ code: "INVALID_JSON", message: "Invalid JSON." }, { status: 400 });
  const knownStatus = typeof code === "string" ? errorStatuses.get(code) : undefined;
  const status = knownStatus ?? findClientErrorStatus(error);
  if (status === undefined) return undefined;
  // The message of a server's error can name hosts and paths.
  const body = { code, outcome, ...(status < 500 && { message }), ...pickErrorId(error) };
  // A page needs to know which of its files to upload again. These references have no file.
  const { refs } = objectOrEmpty(objectOrEmpty(error).details);
  return Response.json(code === "OCTOPII_CORE_FILE_NOT_FOUND" ? { ...body, refs } : body, {
    status,
  });
}

/**
 * The error of an API's client can also have `getResponse()` and `getStatus()`, with a body that is
 * not for our caller. An exception of NestJS is therefore recognized by `initMessage()`.
 */
function findOwnResponse(error: unknown): Response | undefined {
  const exception = objectOrEmpty(error);
  if (typeof exception.getResponse !== "function") return undefined;
  const content = exception.getResponse();
  // Hono's server replaces the global `Response`, so `instanceof` is unreliable.
  if (typeof content?.arrayBuffer === "function") return content;
  if (typeof exception.initMessage !== "function") return undefined;
  const status = (exception as { getStatus(): number | undefined }).getStatus();
  if (status === undefined) return undefined;
  if ([204, 205, 304].includes(status)) return new Response(null, { status });
  const isBody = typeof content === "object" && content !== null;
  const body = isBody ? content : { statusCode: status, message: content };
  return Response.json(body, { status });
}

/** A `statusCode` alone is not enough, because the error of an outgoing request can have one. */
function findClientErrorStatus(error: unknown): number | undefined {
  const { code, expose, statusCode } = objectOrEmpty(error);
  const isForClient = expose === true || (typeof code === "string" && code.startsWith("FST_"));
  if (!isForClient) return undefined;
  const status = statusCode as number;
  return status >= 400 && status < 500 ? status : undefined;
}
