import { createValueError } from "../../definition/errors.ts";

type Fields = Record<string, unknown>;

/**
 * Records the rows that one command has read. `update` merges its argument into a row, so it would
 * silently keep a field that the command has deleted from such a row. The intent is unknown, so
 * this class refuses the write.
 */
export class UpdateGuard {
  /** The rows that the command has read, with the fields that they had then. */
  #rows: Map<unknown, string[]> | undefined;
  /** The latest of those. Adding to a Map is slow, and many commands never call `update`. */
  readonly #unindexed: [row: unknown, fields: string[]][] = [];

  addRow(row: unknown): void {
    if (typeof row === "object" && row !== null && Object.getPrototypeOf(row) === Object.prototype)
      this.#unindexed.push([row, Object.keys(row)]);
  }

  /** @throws {StoreError} `INVALID_VALUE`. */
  check(table: string, stored: Fields, changes: Fields): void {
    this.#rows ??= new Map();
    for (const [row, fields] of this.#unindexed) this.#rows.set(row, fields);
    this.#unindexed.length = 0;
    const removed = this.#rows
      .get(changes)
      ?.find((name) => changes[name] === undefined && stored[name] !== undefined);
    if (removed !== undefined) {
      throw createValueError(
        `update() of table ${table} got a row from which the command has removed ${removed}, and would keep the stored value. To remove that field, call set() or pass \`missing\` for it. To keep it, pass only the changed fields.`,
      );
    }
  }
}
