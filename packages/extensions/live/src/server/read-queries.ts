import { decodeInput, maxInputLength } from "../protocol.ts";

/** A query of a request. */
export interface Call {
  /** Its position in the request. */
  readonly index: number;
  readonly path: string;
  /** It stays encoded while the stream lasts, because its value can be larger. */
  readonly input: string;
  /** The number of values in the input, at any depth. */
  readonly valueCount: number;
  /** The hash of the result that the browser has. */
  readonly hash: string | undefined;
}

/** The body of a request. */
export interface RequestedQueries {
  readonly connectionId: string | undefined;
  /** Of equal queries, only the first. */
  readonly calls: Call[];
}

const maxRequestBytes = 1024 * 1024;
const maxNameLength = 256;

const isName = (value: unknown): value is string =>
  typeof value === "string" && value.length <= maxNameLength;

/**
 * Reads the queries of an untrusted request.
 * @param maxQueries - It returns one more at most, which is the first to be refused.
 * @throws if the request is malformed or exceeds a limit.
 */
export async function readQueries(request: Request, maxQueries: number): Promise<RequestedQueries> {
  const chunks: Uint8Array[] = [];
  let bytes = 0;
  for await (const chunk of request.body ?? []) {
    bytes += chunk.length;
    if (bytes > maxRequestBytes) throw new Error(`the body exceeds ${maxRequestBytes} bytes`);
    chunks.push(chunk);
  }
  const queries: unknown = JSON.parse(Buffer.concat(chunks).toString());
  if (!Array.isArray(queries)) throw new Error("the body is not an array");
  const connectionId = isName(queries[0]) ? queries.shift() : undefined;
  const distinct = new Map<string, Call>();
  for (const [index, query] of queries.entries()) {
    const [path, input, hash] = Array.isArray(query) ? query : [];
    if (!isName(path) || typeof input !== "string" || !(hash === undefined || isName(hash)))
      throw new Error(`query ${index} is not a path, an input and an optional hash`);
    if (input.length > maxInputLength)
      throw new Error(`an input exceeds ${maxInputLength} characters`);
    const key = JSON.stringify([path, input]);
    if (distinct.has(key)) continue;
    // This also rejects a malformed input, which must not reach `onError`.
    const valueCount = countValues(decodeInput(input));
    distinct.set(key, { index, path, input, valueCount, hash });
    if (distinct.size > maxQueries) break;
  }
  return { connectionId, calls: [...distinct.values()] };
}

function countValues(value: unknown): number {
  if (typeof value !== "object" || value === null) return 1;
  // A validator of objects can treat each byte as a property.
  if (value instanceof Uint8Array) return 1 + value.length;
  const items = value instanceof Map || value instanceof Set ? value : Object.values(value);
  let count = 1;
  for (const item of items) count += countValues(item);
  return count;
}

/**
 * Returns how many of the first calls have at most `maxValues` values in their inputs together.
 *
 * A validator creates an error for each invalid value, and a request has room for half a million
 * values. Their errors would block the process for over a second and take hundreds of megabytes,
 * so the later calls must not reach their procedures.
 */
export function countCallsWithin(calls: readonly Call[], maxValues: number): number {
  let total = 0;
  for (const [position, { valueCount }] of calls.entries()) {
    total += valueCount;
    if (total > maxValues) return position;
  }
  return calls.length;
}
