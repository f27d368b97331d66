import { decodeInput, maxInputLength } from "../protocol.js";

/** A query of a request. */
export interface Call {
  /** Its position in the request. */
  readonly index: number;
  readonly path: string;
  /** It stays encoded while the stream lasts, because its value can be far larger. */
  readonly input: string;
  /** The hash of the result that the browser has. */
  readonly hash: string | undefined;
}

/** The body of a request. */
export interface RequestedQueries {
  readonly connectionId: string | undefined;
  /** Of equal queries, only the first. */
  readonly calls: Call[];
}

/** Limits the body, and also the size of the decoded inputs. */
const maxRequestBytes = 1024 * 1024;
const maxExpansion = 16;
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
    if (!distinct.has(key)) distinct.set(key, { index, path, input, hash });
    if (distinct.size > maxQueries) break;
  }
  const calls = [...distinct.values()];
  // The cost of refusing a request stays proportional to its size.
  const maxSize = Math.min(maxInputLength + maxExpansion * bytes, maxRequestBytes);
  checkExpandedSize(
    calls.map(({ input }) => decodeInput(input)),
    maxSize,
  );
  return { connectionId, calls };
}

/**
 * The encoding has references and sparse arrays, so a few bytes can describe a huge or cyclic
 * value, which a validator would then traverse.
 */
function checkExpandedSize(inputs: unknown[], maxSize: number): void {
  let size = 0;
  const add = (amount: number): void => {
    size += amount;
    if (size > maxSize) throw new Error("the decoded inputs are too large");
  };
  const pending: unknown[] = [inputs];
  while (pending.length > 0) {
    const value = pending.pop();
    if (typeof value === "string") add(value.length);
    else if (typeof value === "bigint") add(value.toString(16).length);
    else if (ArrayBuffer.isView(value)) add(value.byteLength);
    else if (typeof value === "object" && value !== null) {
      const items = listItems(value);
      add(items.length);
      for (const item of items) pending.push(item);
    }
  }
}

function listItems(value: object): unknown[] {
  if (Array.isArray(value)) return value;
  return value instanceof Map || value instanceof Set ? [...value] : Object.entries(value).flat();
}
