import type { StandardSchema } from "@octopii/rpc";
import { hasFields, type Issue, type Path } from "../../definition/validate.js";
import type { Structures } from "../encoding/structures.js";
import { getAt, inspectStoredRow } from "./inspect-row.js";

/**
 * The ways in which the rows that one command has read deviate from their tables' schemas, because
 * another release wrote them. The command may write the same deviations, so that it can update,
 * move and copy those rows. It inspects the rows only if a write has a deviation.
 */
export class StoredDeviations {
  readonly #uninspected: [StandardSchema, Structures, stored: Uint8Array][] = [];
  #ids: Set<string> | undefined;

  /** Copies `stored`, which may be an engine's own memory. */
  add(schema: StandardSchema, structures: Structures, stored: Uint8Array): void {
    this.#uninspected.push([schema, structures, new Uint8Array(stored)]);
  }

  /** Whether a row has an unknown field with the name that `path` ends in. */
  hasUnknownField(path: Path): boolean {
    return this.#inspect().has(String(path.at(-1)));
  }

  /** Whether a row has the same issue as `row`, for the same value. */
  hasIssue(row: unknown, issue: Issue): boolean {
    return this.#inspect().has(identifyIssue(row, issue));
  }

  #inspect(): Set<string> {
    this.#ids ??= new Set();
    for (const [schema, structures, stored] of this.#uninspected.splice(0)) {
      const row = structures.decode(stored);
      const { issues, unknownFields } = inspectStoredRow("", schema, row);
      for (const issue of issues) this.#ids.add(identifyIssue(row, issue));
      for (const path of unknownFields) this.#ids.add(String(path.at(-1)));
    }
    return this.#ids;
  }
}

/** Leaves out array indexes, which change when an element is added or removed. */
function identifyIssue(row: unknown, { path, message }: Issue): string {
  const value = getAt(row, path);
  const field = path.findLast((key) => typeof key !== "number") ?? "";
  return `${String(field)}\0${message}\0${hasFields(value) ? "" : String(value)}`;
}
