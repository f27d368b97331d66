import { countChildren, getChild, getKind, isRecordKind, kinds } from "../state/stored-value.ts";
import type { Place } from "./draft.ts";
import { isFrozenByApplication } from "./new-objects.ts";

const isRecord = (value: unknown): value is object => isRecordKind(getKind(value));

/**
 * The objects that a handler has left in several places. Each place gets a copy, so a later change
 * in one does not reach the others. That is what an order means by its user's address. In one
 * shape, however, the author may mean a reference, and a copy would silently become stale: the
 * object is an item of a collection, and is also the value of a neighboring property, or an item
 * of a neighboring collection. A user who is blocked in `users` would stay active in `admins`.
 *
 * Neighbors are properties of one object. A collection is a Map, an array, or a plain object that
 * the initial state declares. If that object is declared empty, callers choose its keys, so they
 * are no more neighbors than those of a Map.
 */
export class SharedObjects {
  readonly #initial: unknown;
  /** The places inside a copy are not here, because they repeat those inside the original. */
  readonly #places = new Map<unknown, Place[]>();
  readonly #declarations = new Map<unknown, object[]>();

  constructor(initial: unknown) {
    this.#initial = initial;
  }

  add(first: Place, place: Place): void {
    const places = this.#places.getOrInsertComputed(place.value, () => [first]);
    // One place stands for all those in the same array, of which `fill` can make millions.
    if (places.at(-1)?.parent !== place.parent || !Array.isArray(place.parent?.value))
      places.push(place);
  }

  /** Returns two places of an object that may be meant as a reference, or null. */
  findReference(): [Place, Place] | null {
    for (const [value, places] of this.#places) {
      const pair = isFrozenByApplication(value as object) ? null : this.#findNeighbors(places);
      if (pair !== null) return pair;
    }
    return null;
  }

  #findNeighbors(places: readonly Place[]): [Place, Place] | null {
    /** Where the object is an item, by the object that has the collection as a property. */
    const items = new Map<unknown, Place>();
    for (const place of places) {
      for (const collection of this.#listPlaces(place.parent as Place)) {
        if (!this.#isCollectionWithNeighbors(collection)) continue;
        const item = { ...place, parent: collection };
        const other = items.getOrInsert(collection.parent?.value, item);
        // A collection that is itself in both properties is copied with all of its items.
        if (other.parent?.value !== collection.value) return [item, other];
      }
    }
    for (const place of places) {
      const item = items.get(place.parent?.value);
      if (item !== undefined) return [place, item];
    }
    return null;
  }

  #isCollectionWithNeighbors({ parent, key, value }: Place): boolean {
    if (parent === null || !isRecord(parent.value)) return false;
    const declarations = this.#listDeclarations(parent);
    if (parent.parent !== null && declarations.some((one) => countChildren(one) === 0))
      return false;
    const kind = getKind(value);
    if (kind === kinds.map || kind === kinds.array) return true;
    return declarations.some((one) => isRecord(getChild(one, key)));
  }

  /** Returns the plain objects that the initial state has at the paths of the value at `place`. */
  #listDeclarations(place: Place): object[] {
    if (!isRecord(place.value)) return [];
    if (place.parent === null) return [this.#initial].filter(isRecord);
    return this.#declarations.getOrInsertComputed(place.value, () =>
      this.#listPlaces(place)
        .flatMap(({ parent, key }) =>
          this.#listDeclarations(parent as Place).map((one) => getChild(one, key)),
        )
        .filter(isRecord),
    );
  }

  #listPlaces(place: Place): readonly Place[] {
    return this.#places.get(place.value) ?? [place];
  }
}
