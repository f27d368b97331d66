/**
 * A browser posts a JSON array of queries. The response is a stream of server-sent events, each a
 * `LiveEvent` as JSON. The server keeps no state between requests, so any server can take the next.
 */
import { parse, stringify } from "devalue";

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

/** An encoded result, or a failure. */
export type Update =
  | { readonly result: string; readonly revision: number }
  | { readonly failure: Failure };

/** An update of the query at `index` in the request. */
export type LiveEvent = Update & { readonly index: number };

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

/** Like {@link encodeValue}, but throws for the key `__proto__`, which a server must not accept. */
export const encodeInput = (value: unknown): string => stringify(value, { View: reduceView });

export const decodeInput = (text: string): unknown => parse(text, { View: reviveView });
