// The package's main entry has only a CommonJS default export, which loaders treat differently.
import { BTreeEx } from "sorted-btree/extended/index.js";

/** An ordered map with byte strings as keys. */
export type Tree<Value> = BTreeEx<string, Value>;

const compare = (a: string, b: string): number => (a < b ? -1 : a === b ? 0 : 1);

export const createTree = <Value>(): Tree<Value> => new BTreeEx<string, Value>(undefined, compare);

/** Yields the pairs with `from <= key < to`. */
export function* scanTree<Value>(
  tree: Tree<Value>,
  from: string,
  to: string,
  reverse: boolean,
): Generator<[string, Value], void, void> {
  for (const pair of reverse ? tree.entriesReversed(to, undefined, true) : tree.entries(from)) {
    if (pair[0] < from || pair[0] >= to) return;
    yield pair;
  }
}
