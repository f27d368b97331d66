import type { StandardSchema } from "@octopii/rpc";
import type { Structures } from "../encoding/structures.js";
import { inspectStoredRow } from "./inspect-row.js";

/**
 * The fields that another release wrote, and the running schemas strip, in the rows that one
 * command has read. The command may write fields of those names, so that it can move and copy the
 * rows. It inspects the rows only if a schema strips a field of a write.
 */
export class ForeignFields {
  readonly #uninspected: [StandardSchema, Structures, stored: Uint8Array][] = [];
  #names: Set<unknown> | undefined;

  /** Copies `stored`, which may be an engine's own memory. */
  add(schema: StandardSchema, structures: Structures, stored: Uint8Array): void {
    this.#uninspected.push([schema, structures, new Uint8Array(stored)]);
  }

  has(name: unknown): boolean {
    this.#names ??= new Set();
    for (const [schema, structures, stored] of this.#uninspected.splice(0))
      for (const path of inspectStoredRow("", schema, structures.decode(stored)).unknownFields)
        this.#names.add(path.at(-1));
    return this.#names.has(name);
  }
}
