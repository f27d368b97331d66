import { encodeKey } from "../data/encoding/keys.js";
import { readValue } from "../data/encoding/values.js";
import type { EngineReader } from "../data/engine/engine.js";
import type { Transaction } from "../execution/executor/transaction.js";
import type { CallerRelease, Release } from "./release.js";

/**
 * The releases in the order in which the cluster first saw them. `handovers` counts how often older
 * code has given a release the leadership since that release last led without a failure.
 */
export type ReleaseHistory = readonly (readonly [fingerprint: string, handovers: number])[];

/** A release that leads for this long has not failed. */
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
 * Whether `a` is newer than `b`: by version, then by number, then by history. A release that the
 * cluster has not seen yet is the newest.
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

/** Appends a release unless it is known. The leader's own release is never evicted. */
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
    history.map((one) => (one[0] === fingerprint ? [fingerprint, count] : one)),
  );
}
