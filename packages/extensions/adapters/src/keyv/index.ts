/**
 * A storage adapter for Keyv 5.
 *
 * @packageDocumentation
 */

import { EventEmitter } from "node:events";
import type { KeyvStoreAdapter, StoredData } from "keyv";
import { Namespace, validateBackend } from "../namespace.js";
import type { AdapterBackend } from "../types.js";

/**
 * Keeps the entries of one Keyv instance. Create one for each instance, because Keyv assigns its
 * namespace to the store. The methods reject with the errors of the node or client.
 */
export class KeyvStore extends EventEmitter implements KeyvStoreAdapter {
  /** Keyv offers `iterator()` only for the dialects on its own list, so this names one of them. */
  readonly opts: { readonly dialect: string } = { dialect: "etcd" };
  /** Set by Keyv. Each namespace has separate entries. */
  namespace: string | undefined;
  readonly #backend: AdapterBackend;

  /** Throws a `TypeError` if the argument is invalid. */
  constructor(backend: AdapterBackend) {
    super();
    validateBackend("new KeyvStore()", backend);
    this.#backend = backend;
  }

  /** Returns the serialized entry, or `undefined`. */
  async get<Value>(key: string): Promise<StoredData<Value> | undefined> {
    return (await this.#getRows().get(key))?.value as StoredData<Value>;
  }

  /** Stores an entry for `ttlMs`. Without one, or with 0, the entry never expires. */
  async set(key: string, value: unknown, ttlMs?: number): Promise<void> {
    await this.#getRows().set(key, value, ttlMs || Infinity);
  }

  /** Deletes an entry, and returns whether it existed. */
  delete(key: string): Promise<boolean> {
    return this.#getRows().delete(key);
  }

  /** Deletes the entries of the namespace, one page at a time. */
  clear(): Promise<void> {
    return this.#getRows().clear();
  }

  /** Yields the keys and entries of the namespace, page by page and in no particular order. */
  async *iterator<Value>(): AsyncGenerator<[string, Awaited<Value>], void> {
    for await (const { name, value } of this.#getRows().list())
      yield [name as string, value as Awaited<Value>];
  }

  #getRows(): Namespace {
    return new Namespace(this.#backend, `keyv/${this.namespace ?? ""}`);
  }
}
