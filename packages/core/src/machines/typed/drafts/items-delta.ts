import { type Delta, operations, unchanged } from "../state/delta.js";
import { countChildren, forEachChild, getChild, isCollection } from "../state/stored-value.js";

/** Builds the `editItems` delta of an array, from its first item to its last. */
export class ItemsDelta {
  readonly before: object;
  readonly delta: unknown[] = [operations.editItems];
  /** The number of items so far. */
  length = 0;
  /** The index of the old item after the last one that was used. */
  next = 0;
  #endsInRange = false;
  /** The old index of each primitive that {@link notePrimitive} has received. */
  #primitives: Map<unknown, number> | undefined;

  constructor(before: object) {
    this.before = before;
  }

  get isUnchanged(): boolean {
    const isOneRange = this.delta.length === 3 && this.#endsInRange;
    return this.length === countChildren(this.before) && (isOneRange || this.length === 0);
  }

  /** Appends a range of old items. */
  keep(start: number, count: number): void {
    if (count === 0) return;
    if (this.#endsInRange && start === this.next)
      (this.delta[this.delta.length - 1] as number) += count;
    else this.delta.push(start, count);
    this.next = start + count;
    this.length += count;
    this.#endsInRange = true;
  }

  /** Appends the result of `delta` on an old item. */
  add(index: number, delta: Delta): void {
    if (delta === unchanged) return this.keep(index, 1);
    this.delta.push(~index, delta);
    this.next = index + 1;
    this.length++;
    this.#endsInRange = false;
  }

  /** Lets {@link guessOrigin} find an old item that may have moved, as in a sort. */
  notePrimitive(item: unknown, index: number): void {
    if (isCollection(item)) return;
    this.#primitives ??= new Map();
    if (!this.#primitives.has(item)) this.#primitives.set(item, index);
  }

  noteAllPrimitives(): void {
    forEachChild(this.before, (item, index) => this.notePrimitive(item, index as number));
  }

  /** Chooses the old item with which to compare `item`. A wrong choice only enlarges the delta. */
  guessOrigin(item: unknown): number {
    if (isCollection(item) || getChild(this.before, this.next) === item) return this.next;
    return this.#primitives?.get(item) ?? this.next;
  }
}
