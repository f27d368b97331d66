import { encodeKey } from "../data/encoding/keys.js";
import { readValue } from "../data/encoding/values.js";
import type { EngineReader } from "../data/engine/engine.js";
import type { Transaction } from "../execution/executor/transaction.js";
import type { CallerRelease, Release } from "./release.js";

/**
 * The releases in the order in which the cluster first saw them. `handovers` counts the transfers
 * of leadership to a release from older code. It is reset when the release leads for
 * `stableLeaderMs` or shuts down cleanly, so a high count means that the release keeps crashing.
 */
export type ReleaseHistory = readonly (readonly [fingerprint: string, handovers: number])[];

/** A release that has led for this long is considered stable. */
export const stableLeaderMs: number = 10 * 60_000;
const maxReleases = 64;
const rowKey = encodeKey("$settings", "releases");

/** Returns the committed history. */
export const readReleases = (engine: EngineReader): ReleaseHistory =>
  readValue(engine, rowKey) ?? [];

/** Returns undefined for a release that the cluster has not seen. */
export const getHandovers = (
  history: ReleaseHistory,
  { fingerprint }: Release,
): number | undefined => history.find(([one]) => one === fingerprint)?.[1];

/**
 * Whether `a` is newer than `b`. Compares the schema versions, then the release numbers, then the
 * order in which the cluster first saw the fingerprints. An unseen fingerprint is the newest.
 */
export function isNewer(a: CallerRelease, b: Release, engine: EngineReader): boolean {
  const { version = b.version, number = 0, fingerprint = b.fingerprint } = a;
  if (version !== b.version) return version > b.version;
  if (number !== b.number) return number > b.number;
  if (fingerprint === b.fingerprint) return false;
  const order = readReleases(engine).map(([one]) => one);
  if (!order.includes(fingerprint)) return true;
  return order.includes(b.fingerprint) && order.indexOf(fingerprint) > order.indexOf(b.fingerprint);
}

/** Appends a new release to the history. If that is full, evicts the oldest but the leader's. */
export function addRelease(tx: Transaction, release: Release, leader: Release): void {
  const settings = tx.table<ReleaseHistory>("$settings");
  const history = [...(settings.get("releases") ?? [])];
  if (getHandovers(history, release) !== undefined) return;
  if (history.length >= maxReleases)
    history.splice(history[0]?.[0] === leader.fingerprint ? 1 : 0, 1);
  settings.set("releases", [...history, [release.fingerprint, 0]]);
}

export function setHandovers(tx: Transaction, { fingerprint }: Release, count: number): void {
  const settings = tx.table<ReleaseHistory>("$settings");
  const history = settings.get("releases") ?? [];
  settings.set(
    "releases",
    history.map(([one, handovers]) => [one, one === fingerprint ? count : handovers]),
  );
}
