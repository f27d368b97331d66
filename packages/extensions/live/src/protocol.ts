/**
 * A browser posts a JSON array: the ID of its connection, and then each `Query` with the hash of
 * the result that it has. The response is a stream of server-sent events. An event has the changes
 * of one revision, each a `Line` as JSON. To add a query, the browser replaces the stream. A
 * request is complete in itself, so any server can take the next.
 */
import { parse, stringify, unflatten } from "devalue";

/** The path of a tRPC procedure, and its encoded input. */
export type Query = readonly [path: string, input: string];

/** Why a query has no current result. */
export interface Failure {
  readonly code: string;
  readonly message: string;
  /** The encoded data of a rejection. */
  readonly data?: string;
  /** Whether the subscription has ended. Otherwise the browser retries it. */
  readonly isFinal: boolean;
}

/**
 * What has happened to the query at `index` in the request: the browser's result is current, there
 * is another, or the query has failed. A failure with `from` also applies to all later queries.
 */
export type Line =
  | { readonly index: number }
  | { readonly index: number; readonly hash: string; readonly result: string }
  | { readonly index: number; readonly failure: Failure }
  | { readonly from: number; readonly failure: Failure };

/** Whether a browser retries after an HTTP status, or after a `TRPCError` with that status. */
export const isTemporaryStatus = (status: number): boolean =>
  status === 408 || status === 429 || (status >= 500 && status !== 501 && status !== 505);

/** How often the server sends a comment, so that proxies and browsers see a working stream. */
export const keepAliveMs = 5_000;

/** The store's limit on the input of a live query, applied to the encoded input. */
export const maxInputLength: number = 16 * 1024;

/** Sends only a view's own bytes. The rest of a pooled buffer holds unrelated data. */
const reduceView = (value: unknown) =>
  ArrayBuffer.isView(value) &&
  value.byteLength < value.buffer.byteLength && [Uint8Array.prototype.slice.call(value)];
const reviveView = ([copy]: unknown[]) => copy;

/** devalue refuses the key `__proto__`, but a table accepts it. */
const reduceEntries = (value: unknown) =>
  Object.hasOwn(Object(value), "__proto__") && Object.entries(value as object);

/** Encodes any value that a table accepts, with its type. */
export const encodeValue = (value: unknown): string =>
  stringify(value, { View: reduceView, Entries: reduceEntries });

export const decodeValue = (text: string): unknown =>
  parse(text, { View: reviveView, Entries: Object.fromEntries });

/** devalue's names of the types that a table accepts. `null` is an object without a prototype. */
const inputTypes = /^(BigInt|Date|Map|Set|null|View|DataView|ArrayBuffer|\w+Array)$/;

/**
 * Parses an encoded input without constructing its values. A server decodes inputs before it
 * authenticates, and other types can be costly: a short `RegExp` can take seconds to compile.
 */
function parseInput(text: string): Parameters<typeof unflatten>[0] {
  const values = JSON.parse(text);
  for (const value of Array.isArray(values) ? values : []) {
    const [type] = Array.isArray(value) ? value : [];
    if (typeof type === "string" && !inputTypes.test(type))
      throw new TypeError(`An input cannot contain the type ${type}. Pass a string instead.`);
  }
  return values;
}

/** Like {@link encodeValue}, but throws for what a server refuses, such as the key `__proto__`. */
export function encodeInput(value: unknown): string {
  const text = stringify(value, { View: reduceView });
  parseInput(text);
  return text;
}

export const decodeInput = (text: string): unknown =>
  unflatten(parseInput(text), { View: reviveView });
