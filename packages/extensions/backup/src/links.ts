/** The part of a data object's name that places it in its history. */
export interface Link {
  /** See {@link createLink}. */
  readonly id: number;
  /** The head's `last` when the object was written. */
  readonly previous: number;
}

const tagRange = 2 ** 26;

/** Returns the random half of an object's ID. */
export const getTag = (id: number): number => id % tagRange;

/**
 * Places an object after `previous`. Half of its ID comes from `random`. The other half is its
 * predecessor's tag, so a reference to the object shows its place even after it has been deleted.
 */
export const createLink = (previous: number, random: number): Link => ({
  id: (getTag(previous) + 1) * tagRange + getTag(random),
  previous,
});

/**
 * Returns the objects that belong to a history.
 *
 * A writer stores an object first, and then advances the head. If the second step fails, the object
 * remains as an orphan, and the next upload becomes its rival: an object with the same predecessor.
 * An orphan may come from a copy of the cluster with other entries, so a restore must not mix them.
 *
 * An object belongs to the history if the head or a successor names it, because a writer names a
 * predecessor only after the head has. If the head or a successor is lost, that proof is lost too.
 * To keep the entries before the loss restorable, an object without proof is also accepted, unless
 * it has a rival. That includes a deleted rival whose ID is still named; see `createLink`.
 * @param objects - All snapshots and log objects of the history, listed after the head was read.
 * @param last - The object at which the history ends; null if the head is missing.
 * @param baseId - The oldest snapshot that pruning has kept. Its successor may have been pruned.
 */
export function selectLinked<Item extends Link>(
  objects: readonly Item[],
  last: number | null,
  baseId?: number,
): Item[] {
  const links = new Links(objects, last, baseId);
  const later = links.findDescendants(last);
  return objects.filter((one) => !later.has(one) && links.isAccepted(one));
}

/**
 * Follows the successors of the head's `last` for as long as there is only one choice, because the
 * head of a copy can be older than its objects. That is safe even if no head has named them: the
 * writer of an object had the history up to its predecessor, and uploaded only committed entries.
 * @returns The last object that was reached, and the rivals after it, with their successors.
 */
export function followHead<Item extends Link>(
  objects: readonly Item[],
  last: number,
): { last: number; undecided: Item[] } {
  const links = new Links(objects, last);
  const path = new Set([last]);
  let end = last;
  for (const id of path) {
    end = id;
    const [next, rival] = links.getSuccessors(id).filter((one) => links.isAccepted(one));
    if (next !== undefined && rival === undefined) path.add(next.id);
  }
  return { last: end, undecided: [...links.findDescendants(end)] };
}

/** Indexes the links between the listed objects of a history. */
class Links<Item extends Link> {
  readonly #successors = new Map<number, Item[]>();
  readonly #proven: ReadonlySet<number>;
  /** The tags of the objects that have a proven successor. */
  readonly #continuedTags: ReadonlySet<number>;

  constructor(objects: readonly Item[], last: number | null, baseId = 0) {
    for (const one of objects)
      this.#successors.set(one.previous, [...this.getSuccessors(one.previous), one]);
    this.#proven = new Set([last ?? 0, baseId, ...this.#successors.keys()]);
    // The upper half of an ID is its predecessor's tag plus 1.
    this.#continuedTags = new Set([...this.#proven].map((id) => Math.floor(id / tagRange) - 1));
  }

  getSuccessors(id: number): readonly Item[] {
    return this.#successors.get(id) ?? [];
  }

  findDescendants(id: number | null): Set<Item> {
    const found = new Set(id === null ? [] : this.getSuccessors(id));
    for (const one of found) for (const next of this.getSuccessors(one.id)) found.add(next);
    return found;
  }

  /** Whether an object is proven, or has no rival. */
  isAccepted({ id, previous }: Link): boolean {
    if (this.#proven.has(id)) return true;
    return this.getSuccessors(previous).length === 1 && !this.#continuedTags.has(getTag(previous));
  }
}
