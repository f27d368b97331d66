import type { CallOptions, QueryOptions } from "../call-options.js";
import { decodeFound, decodeKeys, encodeKeyValueRequest } from "./key-value-codec.js";

/** What can propose and query: a node, a client of a cluster, or a session. @typeParam Options - what `propose` can be told. */
export interface Replicated<Options extends CallOptions = CallOptions> {
  propose(command: Uint8Array, options?: Options): Promise<Uint8Array>;
  query(request: Uint8Array, options?: QueryOptions): Promise<Uint8Array>;
}

/** The key-value store in an application's terms. Options and errors are those of `propose` and `query`. */
export interface KeyValueClient<Options extends CallOptions = CallOptions> {
  /** Stores `value` under `key`; resolves when it is safe on a quorum. @returns whether the key existed. */
  put(key: string, value: Uint8Array, options?: Options): Promise<boolean>;
  /** The value under `key`, or null. Linearizable unless `options` say otherwise. The caller owns the bytes. */
  get(key: string, options?: QueryOptions): Promise<Uint8Array | null>;
  /** Removes `key`. @returns whether it existed. */
  delete(key: string, options?: Options): Promise<boolean>;
  /** The keys that begin with `prefix`, sorted by code unit. */
  keys(prefix?: string, options?: QueryOptions): Promise<string[]>;
}

/** Speaks to a cluster whose state machine is `keyValueStore()`. */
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
