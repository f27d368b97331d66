import type { Release } from "@octopii/common";
import { encodeKey } from "../data/encoding/keys.js";
import { readValue } from "../data/encoding/values.js";
import type { EngineReader } from "../data/engine/engine.js";
import type { Transaction } from "../execution/executor/transaction.js";
import { formatRelease } from "./release.js";

/**
 * For each release that is not yet known to be stable, the number of transfers of leadership to it
 * from older code. The entry is deleted when the release leads for `stableLeaderMs` or shuts down
 * cleanly, so a high count means that the release keeps crashing. `SchemaMigrator` then stops
 * handing over to it, because each crash interrupts the whole cluster.
 */
type Handovers = readonly (readonly [release: string, count: number])[];

/** A release that has led for this long is considered stable. */
export const stableLeaderMs: number = 10 * 60_000;
/** After this many handovers to a release that keeps losing the leadership, older code keeps it. */
export const maxHandovers = 5;
const maxEntries = 8;
const rowKey = encodeKey("$settings", "handovers");

/** Returns the committed count. */
export const readHandovers = (engine: EngineReader, release: Release): number =>
  new Map(readValue<Handovers>(engine, rowKey)).get(formatRelease(release)) ?? 0;

export function setHandovers(tx: Transaction, release: Release, count: number): void {
  const settings = tx.table<Handovers>("$settings");
  const key = formatRelease(release);
  const entries = (settings.get("handovers") ?? []).filter(([one]) => one !== key);
  if (count > 0) entries.push([key, count]);
  settings.set("handovers", entries.slice(-maxEntries));
}
