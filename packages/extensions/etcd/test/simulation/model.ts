import assert from "node:assert/strict";
import type { KeyEvent, KeyValue } from "../../src/module/types.js";
import { toText } from "../module/node.js";

/** A put, or a deletion if it has only a key. */
export type Change = readonly [key: string, value?: string, lease?: bigint];
type Row = ReturnType<typeof toRow>;

export const toRow = (kv: KeyValue) => ({ ...kv, key: toText(kv.key), value: toText(kv.value) });
export const toChange = ({ type, kv }: KeyEvent): Change =>
  type === "PUT" ? [toText(kv.key), toText(kv.value), kv.lease] : [toText(kv.key)];
export const toDeletion = ({ key }: Row): Change => [key];

/** Replays the committed events, and keeps a full copy of the keys at every revision. */
export class Model {
  revision = 1;
  compactRevision = -1;
  readonly #changes = new Map<number, Change[]>();
  readonly #states = new Map([[1, new Map<string, Row>()]]);
  /** The revision of each value. The workload never sends a value twice. */
  readonly written = new Map<string, number>();

  /** Adds the events up to `revision`. Every revision must have at least one. */
  extend(revision: number, events: readonly KeyEvent[]): void {
    while (this.revision < revision) {
      const state = new Map(this.#states.get(this.revision));
      const modRevision = ++this.revision;
      const changes = events.filter(({ kv }) => kv.modRevision === modRevision).map(toChange);
      assert(changes.length > 0, `Revision ${modRevision} has no events`);
      for (const [key, value, lease = 0n] of changes) {
        if (value === undefined) {
          assert(state.delete(key), `Revision ${modRevision} deletes the absent key ${key}`);
          continue;
        }
        assert(!this.written.has(value), `The value ${value} was written twice`);
        this.written.set(value, modRevision);
        const { createRevision = modRevision, version = 0 } = state.get(key) ?? {};
        state.set(key, { key, value, createRevision, modRevision, version: version + 1, lease });
      }
      this.#changes.set(modRevision, changes);
      this.#states.set(modRevision, state);
    }
  }

  range(revision: number, from = "", to = "~"): Row[] {
    const state = this.#states.get(revision);
    assert(state, `No replica has applied revision ${revision}`);
    const rows = [...state.values()].filter(({ key }) => key >= from && key < to);
    return rows.sort((a, b) => (a.key < b.key ? -1 : 1));
  }

  /** Returns the changes of the revisions from `first` to `last`, inclusive. */
  listChanges(first: number, last: number): Change[] {
    return [...this.#changes].flatMap(([at, changes]) =>
      at >= first && at <= last ? changes : [],
    );
  }

  /** Counts the rows of `etcd.log` and `etcd.replaced` that reads and watches still need. */
  countNeededRows(compactRevision: number, revision: number): [log: number, replaced: number] {
    const first = Math.max(compactRevision, 1);
    const kept = this.range(first);
    const inherited = kept.filter(({ modRevision }) => modRevision < first);
    const puts = this.listChanges(first + 1, revision).filter((change) => change.length > 1);
    return [
      inherited.length + this.listChanges(first, revision).length,
      kept.length + puts.length - this.range(revision).length,
    ];
  }
}
