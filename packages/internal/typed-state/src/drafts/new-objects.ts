import { Adopter } from "../state/adopter.ts";
import { freezeNative } from "../state/native-collection.ts";
import { getKind, type Kind, kinds } from "../state/stored-value.ts";
import type { Place } from "./draft.ts";
import { findStoredRow } from "./row-views.ts";

/**
 * Marks an object that was frozen because a command stored it. The application did not ask for
 * that, so the object still counts as mutable. Otherwise, whether a command may store a module's
 * constant twice would depend on the commands that the process has run before.
 */
class StoredMark extends Adopter {
  readonly #mark = true;

  static isOn(value: object): boolean {
    return #mark in value;
  }
}

/** `Object.freeze` has no effect on the items of a Map or a Set. */
export function isFrozenByApplication(value: object): boolean {
  const kind = getKind(value);
  if (kind === kinds.map || kind === kinds.set) return false;
  return Object.isFrozen(value) && !StoredMark.isOn(value);
}

/** The collections that a handler has created and stored. */
export class NewObjects {
  #places: Map<object, Place> | null = null;

  /** Returns the first place of a collection, or null if this is its first. */
  add(value: object, place: Place): Place | null {
    this.#places ??= new Map();
    const first = this.#places.getOrInsert(value, place);
    return first === place ? null : first;
  }

  has(value: object): boolean {
    return this.#places?.has(value) === true;
  }

  /** Makes a later write throw, because it would not reach the state. */
  freeze(): void {
    for (const value of this.#places?.keys() ?? []) {
      // The application may have kept the view of a query, which is already read-only.
      if (StoredMark.isOn(value) || findStoredRow(value) !== undefined) continue;
      freezeNative(
        Object.isExtensible(value) ? new StoredMark(value) : value,
        getKind(value) as Kind,
      );
    }
  }
}
