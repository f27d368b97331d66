import { shortenFileRefs } from "@octopii/machine-common/file-refs";
import { formatKey } from "../../data/encoding/keys.ts";
import { isStoreError, StoreRejection } from "../../definition/errors.ts";
import type { ImportRow } from "../../definition/import.ts";
import type { Transaction } from "../../execution/executor/transaction.ts";

/**
 * Runs the write of an imported or edited row.
 * @throws {StoreRejection} `FILE_MISSING` if the row refers to an upload that does not exist.
 */
export function writeAsOperator(
  tx: Transaction,
  { table, key }: Pick<ImportRow, "table" | "key">,
  allowMissingFiles: boolean | undefined,
  write: () => void,
): void {
  try {
    tx.withFileRule({ allowMissingFiles, isOperator: true }, write);
  } catch (error) {
    if (!isStoreError(error, "OCTOPII_CORE_FILE_NOT_FOUND")) throw error;
    const [ref] = error.details.refs as [string];
    const message = `Row ${formatKey(key)} of table ${table} refers to the upload ${ref}, which this cluster does not have.`;
    throw new StoreRejection("FILE_MISSING", { table, key }, shortenFileRefs(message));
  }
}
