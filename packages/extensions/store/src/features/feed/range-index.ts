import { hashWord } from "@octopii/common";

interface RangeNode<Value> {
  readonly from: string;
  readonly to: string;
  readonly value: Value;
  /** Orders the nodes that have the same `from`. */
  readonly id: number;
  /** No child has a greater one. It is pseudorandom, which keeps the tree balanced. */
  readonly priority: number;
  /** The greatest `to` in this subtree. */
  maxTo: string;
  left: Subtree<Value>;
  right: Subtree<Value>;
}

type Subtree<Value> = RangeNode<Value> | null;

/** The values of a key that has several. */
class SharedKey<Value> extends Set<Value> {}

/**
 * Finds the subscribers whose range of keys contains a key. Ranges may overlap. It is an
 * interval tree on a treap, so a lookup without a match takes logarithmic time.
 */
export class RangeIndex<Value> {
  #root: Subtree<Value> = null;
  /** The ranges of a single key, which are most of those that queries read. */
  readonly #keys = new Map<string, Value | SharedKey<Value>>();
  #sequence = 0;

  get isEmpty(): boolean {
    return this.#root === null && this.#keys.size === 0;
  }

  /** Adds the range `from <= key < to`, for a new `value`. Returns a function that removes it. */
  add(from: string, to: string, value: Value): () => void {
    if (to === `${from}\0`) {
      this.addKey(from, value);
      return () => this.deleteKey(from, value);
    }
    const id = this.#sequence++;
    const priority = hashWord(0, id);
    const node = { from, to, value, id, priority, maxTo: to, left: null, right: null };
    const [before, after] = split(this.#root, node);
    this.#root = merge(merge(before, node), after);
    return () => {
      this.#root = remove(this.#root, node);
    };
  }

  /** Returns the value of each range that contains `key`. */
  find(key: string): Value[] {
    const values = this.#keys.get(key);
    const found = values instanceof SharedKey ? [...values] : values === undefined ? [] : [values];
    collect(this.#root, key, found);
    return found;
  }

  /** Adds a single key, for a `value` that does not have it. An unshared key needs no object. */
  addKey(key: string, value: Value): void {
    const values = this.#keys.get(key);
    if (values instanceof SharedKey) values.add(value);
    else this.#keys.set(key, values === undefined ? value : new SharedKey([values, value]));
  }

  /** Reverses {@link addKey}. */
  deleteKey(key: string, value: Value): void {
    const values = this.#keys.get(key);
    if (values instanceof SharedKey ? values.delete(value) && values.size === 0 : values === value)
      this.#keys.delete(key);
  }
}

function collect<Value>(node: Subtree<Value>, key: string, found: Value[]): void {
  if (node === null || key >= node.maxTo) return;
  collect(node.left, key, found);
  if (key < node.from) return;
  if (key < node.to) found.push(node.value);
  collect(node.right, key, found);
}

const precedes = <Value>(a: RangeNode<Value>, b: RangeNode<Value>): boolean =>
  a.from === b.from ? a.id < b.id : a.from < b.from;

function link<Value>(
  node: RangeNode<Value>,
  left: Subtree<Value>,
  right: Subtree<Value>,
): RangeNode<Value> {
  node.left = left;
  node.right = right;
  node.maxTo = node.to;
  if (left !== null && left.maxTo > node.maxTo) node.maxTo = left.maxTo;
  if (right !== null && right.maxTo > node.maxTo) node.maxTo = right.maxTo;
  return node;
}

/** Returns the nodes that precede `pivot`, and the others. */
function split<Value>(
  node: Subtree<Value>,
  pivot: RangeNode<Value>,
): [Subtree<Value>, Subtree<Value>] {
  if (node === null) return [null, null];
  if (precedes(node, pivot)) {
    const [before, after] = split(node.right, pivot);
    return [link(node, node.left, before), after];
  }
  const [before, after] = split(node.left, pivot);
  return [before, link(node, after, node.right)];
}

/** Every node of `a` must precede every node of `b`. */
function merge<Value>(a: Subtree<Value>, b: Subtree<Value>): Subtree<Value> {
  if (a === null || b === null) return a ?? b;
  return a.priority > b.priority
    ? link(a, a.left, merge(a.right, b))
    : link(b, merge(a, b.left), b.right);
}

function remove<Value>(node: Subtree<Value>, target: RangeNode<Value>): Subtree<Value> {
  if (node === null) return null;
  if (node === target) return merge(node.left, node.right);
  return precedes(target, node)
    ? link(node, remove(node.left, target), node.right)
    : link(node, node.left, remove(node.right, target));
}
