import { anObject, anything, checkArgument, checkOptions, rule } from "@octopii/common";
import { callRules } from "../../protocol/call-rules.ts";
import type { CallOptions, QueryOptions, Replicated } from "../../types/call-options.ts";
import {
  decodeFound,
  decodeKeyPage,
  encodeKeyValueRequest,
  type KeyPage,
  type KeyValueRequest,
  keyValueStoreName,
} from "./key-value-codec.ts";

/** Options of {@link KeyValueClient.keyPage}. */
export interface KeyPageOptions extends QueryOptions {
  /** Lists only keys that sort after this one. Pass the previous page's `cursor`. Default: none. */
  readonly cursor?: string | null | undefined;
  /** The most keys to return. A page also ends at about 30 KiB. Default: only that size limit. */
  readonly limit?: number;
}

/**
 * A typed client for the key-value store. Options and errors are those of `propose` and `query`.
 */
export interface KeyValueClient<Options extends CallOptions = CallOptions> {
  /**
   * Stores `value` under `key`. Resolves once a quorum has persisted it.
   * @returns Whether the key existed.
   */
  put(key: string, value: Uint8Array, options?: Options): Promise<boolean>;
  /** Returns the value of `key`, or null. Linearizable by default. The caller owns the bytes. */
  get(key: string, options?: QueryOptions): Promise<Uint8Array | null>;
  /**
   * Removes `key`.
   * @returns Whether it existed.
   */
  delete(key: string, options?: Options): Promise<boolean>;
  /** Returns one page of the keys that start with `prefix`. */
  keyPage(prefix?: string, options?: KeyPageOptions): Promise<KeyPage>;
  /**
   * Returns all keys that start with `prefix`, sorted by UTF-16 code unit. Each page is a separate
   * query with its own timeout, so a key that is added or removed meanwhile may or may not appear.
   */
  keys(prefix?: string, options?: QueryOptions): Promise<string[]>;
}

/**
 * Accepts a node, client or session. A read-only target needs no `propose()`. A state machine also
 * has `query()`, so it is recognized by `apply()`.
 */
const aTarget = rule("a node, client or session", (value) => {
  const target = value as { query?: unknown; apply?: unknown } | null | undefined;
  return typeof target?.query === "function" && target.apply === undefined;
});

/** The encoder checks the values of `cursor` and `limit`. */
const keyPageRules = { ...callRules, cursor: anything, limit: anything };

/** Creates a client for a cluster whose state machine is `keyValueStore()`. */
export function keyValueClient<Options extends CallOptions = CallOptions>(
  target: Replicated<Options>,
): KeyValueClient<Options> {
  checkArgument("keyValueClient()", "target", target, aTarget);
  const query = (request: KeyValueRequest, options?: QueryOptions): Promise<Uint8Array> =>
    target.query(encodeKeyValueRequest(request), withName(options));
  const propose = async (request: KeyValueRequest, options?: Options): Promise<boolean> => {
    const existed = await target.propose(encodeKeyValueRequest(request), withName(options));
    return existed[0] === 1;
  };
  const keyPage = async (prefix = "", options: KeyPageOptions = {}): Promise<KeyPage> => {
    checkOptions("keyPage()", options, keyPageRules);
    const { cursor: after = null, limit = Number.MAX_SAFE_INTEGER, ...rest } = options;
    return decodeKeyPage(await query({ operation: "keys", key: prefix, after, limit }, rest));
  };
  return {
    put: (key, value, options) => propose({ operation: "put", key, value }, options),
    get: async (key, options) => decodeFound(await query({ operation: "get", key }, options)),
    delete: (key, options) => propose({ operation: "delete", key }, options),
    keyPage,
    async keys(prefix, options) {
      const keys: string[] = [];
      let cursor: string | undefined;
      do {
        const page: KeyPage = await keyPage(prefix, { ...options, cursor });
        keys.push(...page.keys);
        cursor = page.cursor;
      } while (cursor !== undefined);
      return keys;
    },
  };
}

const named = { stateMachine: keyValueStoreName };

/** Adds the store's name to the options of a call. */
function withName<Given extends CallOptions>(options: Given | undefined): Given {
  if (options === undefined) return named as Given;
  // The target reports options of the wrong type.
  if (!anObject.accepts(options) || options instanceof AbortSignal) return options;
  return { ...options, ...named };
}
