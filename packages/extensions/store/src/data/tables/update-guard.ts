import { isDeepStrictEqual } from "node:util";
import { hasFields } from "@octopii/common";
import { createValueError } from "../../definition/errors.ts";

type Fields = Record<string, unknown>;

/** Also accepts an instance of the application's class, which a schema may return as its output. */
const isRecord = (value: unknown): value is Fields =>
  typeof value === "object" && Object.prototype.toString.call(value) === "[object Object]";

/**
 * Records where the values of one command came from. `update` merges its argument into a row, so
 * it would silently keep a field that the command has deleted from that row, and store a default
 * that the caller never sent. In both cases the intent is unknown, so this class refuses the write.
 */
export class UpdateGuard {
  /** The rows that the command has read, with the fields that they had then. */
  #rows: Map<unknown, string[]> | undefined;
  /** The latest of those. Adding to a Map is slow, and many commands never call `update`. */
  readonly #unindexed: [row: unknown, fields: string[]][] = [];
  /** The values that the input's schema has added, by the name of their field. */
  #defaults: Map<string, Set<unknown>> | undefined;

  addRow(row: unknown): void {
    if (typeof row === "object" && row !== null && Object.getPrototypeOf(row) === Object.prototype)
      this.#unindexed.push([row, Object.keys(row)]);
  }

  /** Call it before the handler, which may add fields of its own to `parsed`. */
  addInput(sent: unknown, parsed: unknown): void {
    if (sent === parsed || !(isRecord(parsed) || Array.isArray(parsed))) return;
    const given = hasFields(sent) ? sent : {};
    for (const name of Object.keys(parsed)) {
      const value = (parsed as Fields)[name];
      if (given[name] === undefined && value !== undefined) {
        if (isRenamed(given, parsed, value)) continue;
        this.#defaults ??= new Map();
        this.#defaults.set(name, (this.#defaults.get(name) ?? new Set()).add(value));
      }
      this.addInput(given[name], value);
    }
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
    const overwritten = this.#defaults && this.#findOverwritten(stored, changes);
    if (overwritten === undefined) return;
    throw createValueError(
      `update() of table ${table} would overwrite ${overwritten} with a value that the input's schema added and the caller did not send. Make that field of the input optional, without a default. If the value is intended, set it in the handler.`,
    );
  }

  /** Returns the path of a stored value that `changes` replaces with a default of the input. */
  #findOverwritten(stored: Fields, changes: Fields): string | undefined {
    for (const [name, value] of Object.entries(changes)) {
      const old = Object.hasOwn(stored, name) ? stored[name] : undefined;
      if (old === undefined) continue;
      if (this.#defaults?.get(name)?.has(value) && !isDeepStrictEqual(old, value)) return name;
      const nested = isRecord(old) && isRecord(value) && this.#findOverwritten(old, value);
      if (nested) return `${name}.${nested}`;
    }
    return undefined;
  }
}

/** Whether the caller sent `value` under a name that the schema has replaced. */
const isRenamed = (sent: Fields, parsed: object, value: unknown): boolean =>
  Object.keys(sent).some((name) => !(name in parsed) && isDeepStrictEqual(sent[name], value));
