import type { Restorable } from "../../types/state-machine.js";
import { Rejection } from "../../types/state-machine.js";
import {
  decodeKeyValueRequest,
  encodeFound,
  encodeKeys,
  type KeyValueRequest,
} from "./key-value-codec.js";
import { readSnapshot, snapshotChunks } from "./key-value-snapshot.js";

/** An in-memory store with string keys and byte values. Use it through {@link keyValueClient}. */
export interface KeyValueStore extends Restorable {
  /** The number of keys on this replica. */
  readonly size: number;
  /**
   * Returns a copy of this replica's contents, sorted by key. For tests and for comparing replicas.
   */
  entries(): [key: string, value: Uint8Array][];
}

/** Creates a key-value state machine. Each node needs its own instance. */
export function keyValueStore(): KeyValueStore {
  const values = new Map<string, Uint8Array>();
  return {
    get size() {
      return values.size;
    },
    entries: () =>
      [...values].sort(([a], [b]) => (a < b ? -1 : 1)).map(([key, value]) => [key, value.slice()]),
    apply(command) {
      const request = decode(command);
      if (request.operation === "put") {
        const existed = values.has(request.key);
        // Copy the value, so that it does not retain the whole message it arrived in.
        values.set(request.key, request.value.slice());
        return new Uint8Array([existed ? 1 : 0]);
      }
      if (request.operation === "delete")
        return new Uint8Array([values.delete(request.key) ? 1 : 0]);
      throw new Rejection(`A ${request.operation} request is read-only. Send it as a query.`);
    },
    query(bytes) {
      const request = decode(bytes);
      if (request.operation === "get") return encodeFound(values.get(request.key));
      if (request.operation === "keys")
        return encodeKeys([...values.keys()].filter((key) => key.startsWith(request.key)).sort());
      throw new Rejection(
        `A ${request.operation} request modifies the store. Send it with propose().`,
      );
    },
    // Values are never modified in place, so a shallow copy captures the state.
    snapshot: () => snapshotChunks([...values]),
    async restore(chunks) {
      values.clear();
      for await (const [key, value] of readSnapshot(chunks)) values.set(key, value);
    },
  };
}

function decode(bytes: Uint8Array): KeyValueRequest {
  const request = decodeKeyValueRequest(bytes);
  if (typeof request === "string") throw new Rejection(request);
  return request;
}
