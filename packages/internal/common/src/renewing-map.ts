/** A renewal copies the entries, so it waits for at least this many deletions. */
const minDeletions = 256;

/**
 * A Map for items that come and go quickly, such as calls in flight.
 *
 * V8 replaces the table of a Map after some deletions. The old table keeps its items, and points to
 * the new one. Once one table is in the old generation, it therefore keeps all later tables and
 * their items alive until a full collection. This class ends that chain by moving to a new Map.
 *
 * Do not add a key during an iteration, which would miss all changes after a renewal.
 */
export class RenewingMap<Key, Value> {
  #map = new Map<Key, Value>();
  #deletions = 0;

  get size(): number {
    return this.#map.size;
  }

  get(key: Key): Value | undefined {
    return this.#map.get(key);
  }

  has(key: Key): boolean {
    return this.#map.has(key);
  }

  set(key: Key, value: Value): void {
    if (this.#deletions >= Math.max(minDeletions, 4 * this.#map.size) && !this.#map.has(key)) {
      this.#map = new Map(this.#map);
      this.#deletions = 0;
    }
    this.#map.set(key, value);
  }

  delete(key: Key): boolean {
    this.#deletions++;
    return this.#map.delete(key);
  }

  clear(): void {
    this.#map.clear();
  }

  values(): MapIterator<Value> {
    return this.#map.values();
  }

  [Symbol.iterator](): MapIterator<[Key, Value]> {
    return this.#map.entries();
  }
}
