import type { ImportOutcome, ImportRejectionCode } from "@octopii/store/admin";
import { formatRowCount } from "./calls.js";

/** Counts what an import has done with its rows, or would do. */
export class ImportReport {
  readonly counts: Record<ImportOutcome | "bad", number> = {
    added: 0,
    replaced: 0,
    unchanged: 0,
    existing: 0,
    expired: 0,
    bad: 0,
  };

  add(counts: Readonly<Record<ImportOutcome, number>>): void {
    for (const [outcome, count] of Object.entries(counts))
      this.counts[outcome as ImportOutcome] += count;
  }

  /** @param isPlan - Whether the rows have only been validated. */
  format(isPlan: boolean, json: boolean): string {
    const { added, replaced, unchanged, existing, expired, bad } = this.counts;
    const skipped = unchanged + existing + expired;
    if (json)
      return JSON.stringify({ added, replaced, skipped, unchanged, existing, expired, bad });
    const reasons = Object.entries({ unchanged, existing, expired })
      .filter(([, count]) => count > 0)
      .map(([reason, count]) => `${count} ${reason}`);
    const details = skipped === 0 ? "" : ` (${reasons.join(", ")})`;
    return isPlan
      ? `Would add ${formatRowCount(added)}, replace ${replaced} and skip ${skipped}${details}.`
      : `Added ${formatRowCount(added)}, replaced ${replaced} and skipped ${skipped}${details}.`;
  }
}

/** Returns the advice for rows that the store rejects with `code`. */
export function getRemedy(code: ImportRejectionCode, isExport: boolean): string {
  switch (code) {
    case "ROW_EXISTS":
      return "Pass --replace to overwrite the stored rows, or --if-absent to keep them.";
    case "VALUE_CHANGED":
      return "Pass --coerce to store the values that the schema returns.";
    case "KEY_TYPE":
      return "Give the keys the table's type, for example with --types, or pass --any-key-type.";
    case "VALUE_REJECTED":
      return isExport
        ? "Pass --skip-schema to store the values as they were exported."
        : "With --key, --types converts fields, and --omit and --omit-nulls leave them out.";
  }
}
