import type { Release } from "@octopii/common";
import type { StoredVersion } from "@octopii/core/internal";
import { encodeKey } from "../data/encoding/keys.js";
import { readValue } from "../data/encoding/values.js";
import type { EngineReader } from "../data/engine/engine.js";
import type { Transaction } from "../execution/executor/transaction.js";

/** The replicated schema state. A new store has none until its first leader writes it. */
export interface StoredSchema extends StoredVersion {
  /** The revision at which the migration to `minCallerVersion` ended. */
  readonly migratedAt?: number;
  /** Callers of an older version are refused. */
  readonly minCallerVersion?: number;
  /** The release of the last leader that served. */
  readonly leader?: Release;
}

export const schemaKey: string = encodeKey("$settings", "schema");

export { isMatching } from "@octopii/core/internal";

/** Returns the committed schema state. */
export function readSchema(engine: EngineReader): StoredSchema | undefined {
  return readValue(engine, schemaKey);
}

export const getSchema = (tx: Transaction): StoredSchema | undefined =>
  tx.table<StoredSchema>("$settings").get("schema");

export const setSchema = (tx: Transaction, schema: StoredSchema): void =>
  tx.table<StoredSchema>("$settings").set("schema", schema);
