import { objectOrEmpty } from "../../../../packages/internal/common/src/index.ts";
import type { Build, InputKind, TableName } from "./generate-deploys.ts";
import type { Fields } from "./schemas.ts";

// The handlers keep the model in tables without schemas, indexes or TTLs. It therefore commits with
// the writes that it describes, and no deploy changes it.

/** What one write has stored. */
export interface ModelRow {
  readonly table: TableName;
  readonly key: string;
  /** The number of the operation that wrote the row. */
  readonly write: number;
  /** The stored row must have all of these fields. Defaults may add others. */
  readonly value: Fields;
  /** When the TTL began. */
  readonly writtenAt: number;
  /** The explicit TTL, or else the default of the writer's code. */
  readonly ttlMs: number;
  readonly isExplicit: boolean;
}

/** A job or a timer that a command has accepted. */
export interface Order {
  readonly kind: "jobs" | "timers";
  readonly name: string;
  /** The ID of the job, or the key of the timer. */
  readonly id: string;
  readonly input: Input;
}

export type Input = { readonly number: number; readonly note?: string };

/** Returns the TTL that a write leaves. Only `update` keeps an explicit one. */
export function getTtl(
  old: ModelRow | undefined,
  now: number,
  explicitMs: number | undefined,
  defaultMs: number,
  isUpdate: boolean,
): Pick<ModelRow, "writtenAt" | "ttlMs" | "isExplicit"> {
  if (explicitMs !== undefined) return { writtenAt: now, ttlMs: explicitMs, isExplicit: true };
  if (old?.isExplicit && isUpdate)
    return { writtenAt: old.writtenAt, ttlMs: old.ttlMs, isExplicit: true };
  return { writtenAt: now, ttlMs: defaultMs, isExplicit: false };
}

/**
 * Returns when a row expires while the members declare `builds`.
 * @param isBackfilled - Whether a row that was written without a TTL has got its table's.
 */
export function getExpiry(row: ModelRow, builds: readonly Build[], isBackfilled = false): number {
  const ownMs = isBackfilled && !row.isExplicit && row.ttlMs === Infinity ? 0 : row.ttlMs;
  const declared = row.isExplicit ? [] : builds.map(({ tables }) => tables[row.table] ?? 0);
  return row.writtenAt + Math.max(ownMs, ...declared);
}

/** Whether a build has a handler for an order, with a schema that accepts its input. */
export function canRun(build: Build, { kind, name, input }: Order): boolean {
  const rejecting: InputKind = input.note === undefined ? "required" : "unknown";
  return name in build[kind] && build[kind][name] !== rejecting;
}

/** Returns the path of a field of `expected` that `stored` lacks or has changed, or null. */
export function findLostField(expected: unknown, stored: unknown, path = ""): string | null {
  if (typeof expected !== "object" || expected === null) return expected === stored ? null : path;
  for (const [name, field] of Object.entries(expected)) {
    const storedField = objectOrEmpty(stored)[name];
    const lost = findLostField(field, storedField, path ? `${path}.${name}` : name);
    if (lost !== null) return lost;
  }
  return null;
}
