import type { CallOptions, QueryOptions } from "../../types/call-options.js";
import type { Replicated } from "../../types/replicated.js";
import { decodeFound, decodeKeys, encodeKeyValueRequest } from "./key-value-codec.js";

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
  /** Returns the keys that start with `prefix`, sorted by UTF-16 code unit. */
  keys(prefix?: string, options?: QueryOptions): Promise<string[]>;
}

/** Creates a client for a cluster whose state machine is `keyValueStore()`. */
export function keyValueClient<Options extends CallOptions = CallOptions>(
  target: Replicated<Options>,
): KeyValueClient<Options> {
  return {
    async put(key, value, options) {
      return flag(
        await target.propose(encodeKeyValueRequest({ operation: "put", key, value }), options),
      );
    },
    async get(key, options) {
      return decodeFound(
        await target.query(encodeKeyValueRequest({ operation: "get", key }), options),
      );
    },
    async delete(key, options) {
      return flag(
        await target.propose(encodeKeyValueRequest({ operation: "delete", key }), options),
      );
    },
    async keys(prefix = "", options) {
      return decodeKeys(
        await target.query(encodeKeyValueRequest({ operation: "keys", key: prefix }), options),
      );
    },
  };
}

const flag = (bytes: Uint8Array): boolean => bytes[0] === 1;
