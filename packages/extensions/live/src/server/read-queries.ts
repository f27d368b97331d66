import { decodeInput, maxInputLength } from "../protocol.js";

/** A query of a request. */
export interface Call {
  /** Its position in the request. */
  readonly index: number;
  readonly path: string;
  /** It stays encoded while the stream lasts, because its value can be larger. */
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
    if (!distinct.has(key)) distinct.set(key, { index, path, input, hash });
    if (distinct.size > maxQueries) break;
  }
  const calls = [...distinct.values()];
  // A malformed input is the browser's error, and must not reach `onError`.
  for (const { input } of calls) decodeInput(input);
  return { connectionId, calls };
}
