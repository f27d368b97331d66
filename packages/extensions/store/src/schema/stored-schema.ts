import type { StoredVersion } from "@octopii/core/internal";
import type { Release } from "@octopii/machine-common";
import { encodeKey } from "../data/encoding/keys.ts";
import { readValue } from "../data/encoding/values.ts";
import type { EngineReader } from "../data/engine/engine.ts";
import type { Transaction } from "../execution/executor/transaction.ts";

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

/** Returns the schema state in the committed rows, or in the reader of a transaction. */
export function readSchema(engine: EngineReader): StoredSchema | undefined {
  return readValue(engine, schemaKey);
}

/**
 * Returns the lowest schema version that can use the data. A cursor means that a migration has
 * already given some rows the format of the next version.
 */
export const getNeededVersion = ({ version, cursor }: StoredSchema): number =>
  cursor === undefined ? version : version + 1;

export const setSchema = (tx: Transaction, schema: StoredSchema): void =>
  tx.table<StoredSchema>("$settings").set("schema", schema);
