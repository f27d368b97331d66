import { getPrefixRange, getTableName } from "../encoding/keys.js";
import type { Write } from "../encoding/rows.js";
import type { EngineReader } from "../engine/engine.js";
import { createTree, scanTree, type Tree } from "../engine/tree.js";

/** The committed rows, with the leader's writes that have not been applied yet on top. */
export class Overlay implements EngineReader {
  readonly #engine: EngineReader;
  /** The latest write of each key. */
  readonly #writes = new Map<string, Write>();
  /** The same writes in key order, only for the tables that a transaction has ever scanned. */
  readonly #indexes: { readonly prefix: string; readonly tree: Tree<Write> }[] = [];

  constructor(engine: EngineReader) {
    this.#engine = engine;
  }

  get(key: string, borrow?: boolean): Uint8Array | undefined {
    const write = this.#writes.get(key);
    return write === undefined ? this.#engine.get(key, borrow) : write.value;
  }

  peek(key: string): Uint8Array | undefined {
    if (this.#writes.has(key) || this.#engine.peek === undefined) return this.get(key);
    return this.#engine.peek(key);
  }

  /** The range must lie within one table. */
  *range(from: string, to: string, reverse: boolean): Generator<[string, Uint8Array], void, void> {
    const writes = scanTree(this.#findIndex(from) ?? this.#createIndex(from), from, to, reverse);
    let write = writes.next().value?.[1];
    for (const row of this.#engine.range(from, to, reverse)) {
      let isReplaced = false;
      while (write !== undefined && (reverse ? write.key >= row[0] : write.key <= row[0])) {
        isReplaced = write.key === row[0];
        if (write.value !== undefined) yield [write.key, write.value];
        write = writes.next().value?.[1];
      }
      if (!isReplaced) yield row;
    }
    for (; write !== undefined; write = writes.next().value?.[1])
      if (write.value !== undefined) yield [write.key, write.value];
  }

  /** Returns the write that this one hides. */
  add(write: Write): Write | undefined {
    const hidden = this.#writes.get(write.key);
    this.#writes.set(write.key, write);
    this.#findIndex(write.key)?.set(write.key, write);
    return hidden;
  }

  /** Removes a write, unless a later one hides it. */
  remove(write: Write): void {
    if (this.#writes.get(write.key) !== write) return;
    this.#writes.delete(write.key);
    this.#findIndex(write.key)?.delete(write.key);
  }

  clear(): void {
    this.#writes.clear();
    for (const { tree } of this.#indexes) tree.clear();
  }

  #findIndex(key: string): Tree<Write> | undefined {
    for (const { prefix, tree } of this.#indexes) if (key.startsWith(prefix)) return tree;
    return undefined;
  }

  #createIndex(rowKey: string): Tree<Write> {
    const [prefix] = getPrefixRange(getTableName(rowKey));
    const tree = createTree<Write>();
    for (const [key, write] of this.#writes) if (key.startsWith(prefix)) tree.set(key, write);
    this.#indexes.push({ prefix, tree });
    return tree;
  }
}
