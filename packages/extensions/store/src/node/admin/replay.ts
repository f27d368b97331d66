import { aString, checkArgument } from "@octopii/common";
import type { StateMachine } from "@octopii/core";
import { systemClock, systemScheduler } from "@octopii/system";
import { decodeKey } from "../../data/encoding/keys.ts";
import { readStructures } from "../../data/encoding/structures.ts";
import type { Engine } from "../../data/engine/engine.ts";
import { memoryEngine } from "../../data/engine/memory-engine.ts";
import type { SnapshotTime } from "../../data/machine/snapshot.ts";
import { StoreMachine } from "../../data/machine/store-machine.ts";
import type { Key } from "../../definition/table.ts";
import { getFinalWrites, recordChanges } from "../../features/feed/history.ts";
import { createRangeFilter, type TableRange } from "./compare-rows.ts";

/**
 * Creates the state machine of a store for `replayBackup`. It needs none of the store's
 * code.
 * @param name - The name of the store's definition.
 * @param engine - Holds all rows during the replay. Default: the memory engine.
 */
export function createStoreMachine(
  name: string,
  engine: Engine = memoryEngine(),
  time: SnapshotTime = { clock: systemClock, scheduler: systemScheduler },
): StateMachine {
  checkArgument("createStoreMachine()", "name", name, aString);
  const machine = new StoreMachine(name, engine, time);
  // The change history for watches is not in the log: each node derives its rows from the entries
  // that it applies. The replay must do the same to reach the same state.
  machine.subscribe({
    onApplied: (entry, encoded) =>
      void recordChanges(machine.rows, machine.head.history, entry, encoded),
  });
  return machine;
}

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
