/**
 * A browser posts a JSON array: the ID of its connection, and then each `Query` with the hash of
 * the result that it has. The response is a stream of server-sent events. An event has the changes
 * of one revision, each a `Line` as JSON. To add a query, the browser replaces the stream. A
 * request is complete in itself, so any server can take the next.
 */
import {
  parseTemporal,
  type TemporalType,
  temporalTypes,
  toTemporalText,
} from "@octopii/common/temporal-text";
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
  value !== null &&
  value !== undefined &&
  Object.hasOwn(value, "__proto__") &&
  Object.entries(value);

/** devalue uses `toString()`, which changes some values, and refuses a zone's former offset. */
function reduceTemporal(value: unknown): [TemporalType, string] | undefined {
  const temporal = toTemporalText(value);
  return temporal && [temporal.type, temporal.text];
}
const reviveTemporal = ([type, text]: [TemporalType, string]) => parseTemporal({ type, text });

/** Encodes any value that a table accepts, with its type. */
export const encodeValue = (value: unknown): string =>
  stringify(value, { View: reduceView, Entries: reduceEntries, Temporal: reduceTemporal });

export const decodeValue = (text: string): unknown =>
  parse(text, { View: reviveView, Entries: Object.fromEntries, Temporal: reviveTemporal });

/**
 * Encodes an input as JSON, in which each array starts with the name of a type. A server decodes
 * inputs before it authenticates, so the cost must be proportional to the text. devalue's is not:
 * it has references, sparse arrays and regular expressions.
 * @throws {TypeError} for another type, or the key `__proto__`, which a server refuses.
 */
export const encodeInput = (input: unknown): string => JSON.stringify(toTagged(input));

function toTagged(value: unknown): unknown {
  if (value === null || typeof value === "string" || typeof value === "boolean") return value;
  if (typeof value === "number") return Number.isFinite(value) ? value : ["Number", `${value}`];
  if (typeof value === "bigint") return ["BigInt", `${value}`];
  if (value === undefined) return ["undefined"];
  // oxlint-disable-next-line no-restricted-globals -- This reads no clock.
  if (value instanceof Date) return ["Date", `${value.getTime()}`];
  if (value instanceof Uint8Array) return ["Uint8Array", ...value];
  if (value instanceof Map) return ["Map", ...Array.from(value, toTagged)];
  if (value instanceof Set) return ["Set", ...Array.from(value, toTagged)];
  if (Array.isArray(value)) return ["Array", ...Array.from(value, toTagged)];
  const temporal = reduceTemporal(value);
  if (temporal !== undefined) return temporal;
  if (![Object.prototype, null].includes(Object.getPrototypeOf(value)))
    throw new TypeError(
      `An input cannot contain the type ${value.constructor.name}. Pass plain data.`,
    );
  const entries = Object.entries(value).map(([key, item]) => [checkKey(key), toTagged(item)]);
  return Object.fromEntries(entries);
}

/** Decodes an untrusted input. Throws if it is malformed. */
export const decodeInput = (text: string): unknown => fromTagged(JSON.parse(text));

function fromTagged(value: unknown): unknown {
  if (typeof value !== "object" || value === null) return value;
  if (!Array.isArray(value)) {
    // Reuse the object, because V8 can allocate kilobytes when it adds a key such as "1023".
    const object = value as Record<string, unknown>;
    for (const key of Object.keys(object)) object[checkKey(key)] = fromTagged(object[key]);
    return object;
  }
  const [type, text] = value;
  if (type === "undefined") return undefined;
  if (typeof text === "string") {
    if (type === "Number") return Number(text);
    if (type === "BigInt") return BigInt(text);
    // oxlint-disable-next-line no-restricted-globals -- This reads no clock.
    if (type === "Date") return new Date(Number(text));
    if (temporalTypes.includes(type)) return reviveTemporal([type, text]);
  }
  const items = value.slice(1);
  if (type === "Uint8Array" && items.every(Number.isInteger)) return Uint8Array.from(items);
  if (type === "Map") return new Map(items.map(fromTagged) as [unknown, unknown][]);
  if (type === "Set") return new Set(items.map(fromTagged));
  if (type === "Array") return items.map(fromTagged);
  throw new TypeError("An input has an unknown type. Send it with createLiveClient().");
}

function checkKey(key: string): string {
  if (key !== "__proto__") return key;
  throw new TypeError("An input cannot have the key __proto__. Use a Map.");
}
