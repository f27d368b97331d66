import { aString, checkArgument } from "@octopii/common";
import type { StateMachine } from "@octopii/core";
import { systemClock, systemScheduler } from "@octopii/system";
import type { Engine } from "../../data/engine/engine.js";
import { memoryEngine } from "../../data/engine/memory-engine.js";
import type { SnapshotTime } from "../../data/machine/snapshot.js";
import { StoreMachine } from "../../data/machine/store-machine.js";
import { recordChanges } from "../../features/feed/history.js";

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
    onRestored: () => undefined,
  });
  return machine;
}
