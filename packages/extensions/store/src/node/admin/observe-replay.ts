import type { StateMachine } from "@octopii/core";
import { decodeKey } from "../../data/encoding/keys.js";
import { readStructures } from "../../data/encoding/structures.js";
import type { StoreMachine } from "../../data/machine/store-machine.js";
import type { Key } from "../../definition/table.js";
import { getFinalWrites } from "../../features/feed/history.js";
import { createRangeFilter, type TableRange } from "./compare-rows.js";

/** One write in a store's log. */
export interface LoggedChange {
  readonly revision: number;
  /** The store time, in milliseconds since the epoch. */
  readonly time: number;
  readonly key: Key;
  /** Undefined if the row was deleted. */
  readonly value: unknown;
}

/**
 * Reports each change of a range that a machine from `createStoreMachine` applies, in order. It
 * cannot check a bound's type, because a later change may add a key of that type. A string bound on
 * numeric keys selects every change or none, so first read a page of the range, which throws.
 */
export function observeReplay(
  machine: StateMachine,
  range: TableRange,
  onChange: (change: LoggedChange) => void,
): void {
  const store = machine as StoreMachine;
  const isSelected = createRangeFilter(range);
  // If an operator has skipped an entry, the replay restores a snapshot and applies the earlier
  // entries again. Track the last revision, so that their changes are reported only once.
  let reported = 0;
  store.subscribe({
    onRestored: () => undefined,
    onApplied({ transactions }) {
      for (const { revision, writes } of transactions) {
        if (revision <= reported) continue;
        reported = revision;
        for (const [rowKey, stored] of getFinalWrites(writes, `${range.table}\0`)) {
          if (!isSelected(rowKey)) continue;
          const value = stored && readStructures(store.rows, range.table).decode(stored);
          onChange({ revision, time: store.revisions.getTime(), key: decodeKey(rowKey), value });
        }
      }
    },
  });
}
