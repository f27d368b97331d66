import { getErrorMessage } from "@octopii/common";
import type { FailureLog } from "@octopii/machine-common";
import { decodeKey, getTableName } from "../data/encoding/keys.ts";
import type { StoreDescription } from "../definition/admin.ts";
import { isStoreError, StoreError } from "../definition/errors.ts";

/** A step has reached its time limit. The message quotes no rows, so an alarm may include it. */
export class StepTimeoutError extends Error {
  constructor(limitMs: number) {
    super(
      `A step did not return within ${limitMs} ms. Look for an endless loop, use smaller pages, or raise requestTimeoutMs.`,
    );
  }
}

/**
 * A migration has failed at one row. Every caller of the store may get this error, and a key may be
 * a secret, so the key is in no message or property.
 */
export class RowError extends Error {
  readonly #rowKey: string;

  constructor(rowKey: string, message: string, options?: ErrorOptions) {
    super(message, options);
    this.#rowKey = rowKey;
  }

  /** Returns the row that an error names, for the node's log and for operators. */
  static findRow(error: unknown): StoreDescription["failedRow"] {
    if (!(error instanceof RowError)) return undefined;
    return { table: getTableName(error.#rowKey), key: decodeKey(error.#rowKey) };
  }
}

function describeFailure(target: unknown, cause: unknown): string {
  const remedy =
    cause instanceof RowError
      ? `The node's log and "octopii data tables" name the row. Repair it in its old format with "octopii data set", remove it with "octopii data delete", or deploy a corrected migration. The migration then continues.`
      : "Deploy a corrected migration, which continues at the failed step.";
  return `The migration to schema version ${target} failed. ${remedy}`;
}

/** Wraps the failure of the migration to version `target`, for the node's log and for tests. */
export function createMigrationError(target: number, cause: unknown): StoreError {
  const message = `${describeFailure(target, cause)} Cause: ${getErrorMessage(cause)}`;
  return new StoreError("OCTOPII_STORE_MIGRATION_FAILED", message, {
    cause,
    details: { version: target, ...(cause instanceof StepTimeoutError && { exceedsLimit: true }) },
  });
}

/** Returns the error of {@link createMigrationError} as a caller may see it. */
export function filterMigrationError(error: Error, failures: FailureLog): Error {
  if (failures.reveals || error.cause instanceof StepTimeoutError) return error;
  const version = isStoreError(error) ? error.details.version : undefined;
  const { text, options } = failures.report("migrations", error);
  const message = `${describeFailure(version, error.cause)} ${text}`;
  const details = { version, ...options.details };
  return new StoreError("OCTOPII_STORE_MIGRATION_FAILED", message, { details });
}
