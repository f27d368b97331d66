import { isObject, objectOrEmpty } from "@octopii/common";
import type { EngineReader, Key, StoreDefinition } from "@octopii/store";
import { checkPendingWork } from "@octopii/store/admin";
import { formatValue } from "../linearizability/format-value.ts";
import { OracleViolation } from "../oracles/violation.ts";
import { describeIndex } from "./deploy-checks.ts";
import { readIndexes, readJobs, readRows } from "./stored-rows.ts";

/** The codes of a dead letter whose type or input no member accepts. */
const unacceptedCodes = /^OCTOPII_(UNKNOWN_NAME|INVALID_INPUT)$/;

/** Finds the harm that a deploy does to a user's data, without knowing what the workload means. */
export class HarmChecker {
  readonly #before: StoreDefinition;
  readonly #after: StoreDefinition;
  /** The fields of each row after the previous entry, by the row's name. */
  #rows = new Map<string, Set<string>>();
  /** The fields that the old code has added to any row. */
  readonly #oldFields = new Set<string>();
  /** For each field that the old code has removed, the name of one such row. */
  readonly #erased = new Map<string, string>();

  constructor(before: StoreDefinition, after: StoreDefinition) {
    this.#before = before;
    this.#after = after;
  }

  /** Call it after each entry, with the code that wrote the entry. */
  record(rows: EngineReader, writer: StoreDefinition): void {
    const previous = this.#rows;
    this.#rows = new Map();
    for (const [table, { isSystem }] of Object.entries(this.#before.tables))
      for (const [key, value] of isSystem ? [] : readRows(rows, table)) {
        const [row, fields] = [describeRow(table, key), new Set(listFields(value, table))];
        this.#rows.set(row, fields);
        if (writer !== this.#before) continue;
        const old = previous.get(row) ?? new Set();
        for (const field of fields) if (!old.has(field)) this.#oldFields.add(field);
        for (const field of old) if (!fields.has(field)) this.#erased.set(field, row);
      }
  }

  /**
   * @param running - The code of all nodes, once the cluster has healed.
   * @throws {OracleViolation} `lost field`, `unique index`, `rejected row` or `dead letter`.
   */
  check(rows: EngineReader, running: StoreDefinition): void {
    for (const [field, row] of this.#erased) {
      if (this.#oldFields.has(field)) continue;
      const remedy =
        "First deploy code that changes the row with update(), because set() replaces it";
      throw new OracleViolation("lost field", `the old code erased ${field} in ${row}. ${remedy}.`);
    }
    const failed = readIndexes(rows).find(({ state }) => state === "failed");
    if (failed !== undefined) {
      const message = `${describeIndex(failed)} cannot be built. Remove the duplicates first.`;
      throw new OracleViolation("unique index", message);
    }
    // A rollback is expected to leave rows and jobs that the old code does not know.
    if (running !== this.#after) return;
    checkSchemas(rows, running);
    for (const { name, state, error } of readJobs(rows))
      if (state === "failed" && unacceptedCodes.test(error?.code ?? ""))
        throw new OracleViolation("dead letter", `a pending ${name} cannot run: ${error?.message}`);
    for (const { message } of checkPendingWork(running, rows))
      throw new OracleViolation("dead letter", message);
  }
}

function checkSchemas(rows: EngineReader, { tables }: StoreDefinition): void {
  for (const [table, { schema }] of Object.entries(tables))
    for (const [key, value] of schema ? readRows(rows, table) : []) {
      const { issues } = objectOrEmpty(schema?.["~standard"].validate(value));
      const [issue] = (issues ?? []) as Iterable<{ readonly message: string }>;
      if (issue === undefined) continue;
      const message = `the new schema rejects ${describeRow(table, key)} = ${formatValue(value)}: ${issue.message}. Accept the old format, or add a migration.`;
      throw new OracleViolation("rejected row", message);
    }
}

const describeRow = (table: string, key: Key): string => `${table}[${formatValue(key)}]`;

/**
 * Lists the paths of the fields in nested objects. It leaves out names that look like the keys of a
 * map, such as `user17`, and the contents of arrays, because handlers remove those on purpose.
 */
function listFields(value: unknown, path: string): string[] {
  if (!isObject(value) || value.constructor !== Object) return [];
  return Object.entries(value)
    .filter(([name, field]) => field !== undefined && /^[a-z_]+$/i.test(name))
    .flatMap(([name, field]) => [`${path}.${name}`, ...listFields(field, `${path}.${name}`)]);
}
