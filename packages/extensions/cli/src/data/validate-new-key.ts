import type { AdminClient, ImportRow } from "@octopii/store/admin";
import { inputError } from "../errors.js";
import { escapeText } from "../terminal/text.js";

/**
 * Rejects a key that would add a row whose key has another type than the table's keys.
 * @param override - Says how to add the row anyway.
 * @throws {CliError} `INVALID_INPUT`.
 */
export async function validateNewKey(
  client: AdminClient,
  { table, key }: Pick<ImportRow, "table" | "key">,
  override: string,
  options: { readonly timeoutMs?: number } = {},
): Promise<void> {
  const rows = [{ table, key, value: null }];
  const [check] = await client.checkImport({ rows, ifExists: "skip", validation: "none" }, options);
  if (check?.code !== "KEY_TYPE") return;
  throw inputError(`${escapeText(`${check.error}`)} Write it in that form, or ${override}.`);
}
