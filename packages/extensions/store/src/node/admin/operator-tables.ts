import type { Tables } from "../../definition/context.ts";
import { type TableDefinition, table } from "../../definition/define-table.ts";
import type { Manifest } from "../../schema/manifest.ts";

/** A table's definition as the tools of operators see it. */
interface OperatorTable extends TableDefinition {
  /** Whether a module owns the table (invariant: a module owns its tables). */
  readonly isOwned?: boolean;
}

export type OperatorTables = Readonly<Record<string, OperatorTable>>;

/**
 * Returns `tables`, and marks or adds each table that a module owns in any of the manifests. The
 * protection therefore also holds in a backup, and on a leader whose code lacks the module.
 */
export function getOperatorTables(
  manifests: Iterable<Manifest>,
  tables: Tables = {},
): OperatorTables {
  const marked: Record<string, OperatorTable> = Object.assign(Object.create(null), tables);
  for (const manifest of manifests)
    for (const [name, { owner }] of manifest.tables)
      if (owner !== undefined)
        marked[name] = { ...(marked[name] ?? table()), isOwned: true, isSystem: owner.isSystem };
  return marked;
}
